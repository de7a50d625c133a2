# yaml-language-server: $schema=../.schema/fleet.schema.json
# A fleet says which collectors (selector) get which configuration (blueprint) and which version. This one is the
# fleet of the demo: its selector takes every collector that no fleet of higher priority takes.
apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata:
  name: demo
  description: Every collector of the quickstart
  labels: {team: demo}
spec:
  selector: {}
  blueprint: demo
  version:
    distribution: otelcol-contrib
    # change this line, commit and push: that is a rollout
    target: "0.161.0"
    # the tour goes back to an older release; without this only the one step that a host allows by itself
    allowDowngrade: true
  rolloutPolicy: demo

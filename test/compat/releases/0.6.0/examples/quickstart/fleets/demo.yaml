# yaml-language-server: $schema=../.schema/fleet.schema.json
# A fleet assigns a configuration (blueprint) and a version to a set of collectors (selector). This is the demo fleet.
# It gets every collector that no fleet with a higher priority selects.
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
    # To start a rollout, change this line, commit and push.
    target: "0.161.0"
    # The tour downgrades to an older release. Without this, a host may only return to its previous version.
    allowDowngrade: true
  rolloutPolicy: demo

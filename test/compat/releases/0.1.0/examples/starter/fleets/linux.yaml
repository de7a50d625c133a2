# yaml-language-server: $schema=../.schema/fleet.schema.json
# A fleet says which collectors get which blueprint and which version. `myrctl render --fleet linux` shows the result.
apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata:
  name: linux
  description: Every Linux host
  labels: {team: platform}
spec:
  # labels of the inventory, over those of the enrollment token, over what the collector reports of itself
  selector:
    matchLabels: {os.type: linux}
  blueprint: base
  parameters:
    interval: 30s
  version:
    distribution: otelcol-contrib
    # a release that your server offers; a change of it is rolled out by the policy below
    target: "0.161.0"
  rolloutPolicy: careful

# yaml-language-server: $schema=../.schema/fleet.schema.json
# Gateways. Git defines the allowed versions, and users choose one in the web UI or through the API, with a reason.
# `default` applies until a user chooses.
apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata:
  name: gateway
  description: Gateways between edge sites and the backend
  labels: {team: platform}
spec:
  selector:
    matchLabels: {tier: gateway}
  priority: 20
  blueprint: gateway
  parameters:
    samplePercent: 5
  version:
    distribution: otelcol-contrib
    choice:
      range: ">=0.160.0 <0.170.0"
      default: "0.161.0"
  rolloutPolicy: gateway
  # How a release is delivered to the host. Without `update`, the built-in updater delivers it.
  update:
    executor: awx
    params: {limit_to: gateways}

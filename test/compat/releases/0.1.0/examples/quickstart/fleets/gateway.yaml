# yaml-language-server: $schema=../.schema/fleet.schema.json
# Gateways. Here Git gives a frame, and people choose the version inside of it in the web page or by the API (with a
# reason). `default` holds as long as nobody has chosen.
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
  # who hands the release over to the host; without `update` it is the updater beside the collector
  update:
    executor: awx
    params: {limit_to: gateways}

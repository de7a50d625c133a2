# yaml-language-server: $schema=../.schema/fleet.schema.json
# Edge sites. No demo host has the label `tier: edge`, so this fleet is empty in the demo. A host joins as soon as it
# gets that label from the inventory, its enrollment token or its own attributes.
apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata:
  name: edge
  description: Linux hosts at edge sites
  labels: {team: edge-ops}
spec:
  selector:
    matchLabels: {tier: edge}
    matchExpressions:
      - {key: os.type, operator: In, values: [linux]}
      # A host with the label `quarantine` falls back to the fleet `demo`.
      - {key: quarantine, operator: DoesNotExist}
  # If several fleets match a host, the highest priority wins. The default is 0.
  priority: 10
  blueprint: edge
  parameters:
    gateway: gateway.example.com:4317
    logPaths: [/var/log/app/*.log]
  version:
    # An exact version, quoted, without a leading v.
    target: "0.161.0"
  rolloutPolicy: edge

# yaml-language-server: $schema=../.schema/fleet.schema.json
# Edge sites. No host of the demo has the label `tier: edge`, so this fleet stays empty there; a host comes in as soon
# as inventory, enrollment token or the host itself says so.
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
      # a host that somebody labels `quarantine` falls back to the fleet `demo`
      - {key: quarantine, operator: DoesNotExist}
  # of several fleets that match, the one with the highest priority gets the host; the default is 0
  priority: 10
  blueprint: edge
  parameters:
    gateway: gateway.example.com:4317
    logPaths: [/var/log/app/*.log]
  version:
    # exact, in quotes, without v
    target: "0.161.0"
  rolloutPolicy: edge

# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: gateway
  description: One gateway at a time, stopping at the first failure
spec:
  waves:
    - name: first
      upTo: 1
      approval: required
      bake: 30m
  maxConcurrent: 1
  healthWait: 10m
  # Clients move to other gateways during a restart, so only the share that a gateway delivers is compared.
  dataFlow: {maxRateDrop: "100%"}
  failureThreshold: {rollout: 0}
  onThreshold: abort
  # Every gateway matters: wait for an offline one, and pause after a day.
  offline: {action: wait, after: 24h}
  spacing: 5m

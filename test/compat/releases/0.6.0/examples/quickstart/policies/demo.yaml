# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# A policy controls how a change reaches a fleet's hosts. `upTo` is cumulative: first 1 host, then a quarter of the
# fleet. The remaining hosts form a last wave, `rest`. The times are short because this is a demo.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: demo
  description: One demo host first, then a quarter of the fleet after an approval, then the rest
spec:
  waves:
    - name: canary
      selector: {matchLabels: {demo.host: "true"}}
      upTo: 1
    - name: quarter
      upTo: "25%"
      approval: required
  maxConcurrent: "75%"
  healthWait: 2s
  # Reverts a host that delivers less telemetry after a change.
  dataFlow: {window: 3s, maxWait: 1m, onNoEvidence: continue}
  targetTimeout: 3m
  # No failures are allowed: the first one pauses the rollout.
  failureThreshold: {wave: 0}
  onThreshold: pause

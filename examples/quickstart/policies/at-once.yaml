# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: at-once
  description: One wave for the whole fleet, a few hosts at a time
spec:
  maxConcurrent: 5
  healthWait: 2s
  # Opts out of the data flow gate, so nothing stops a change that loses data. Do not copy this to production.
  dataFlow: false
  targetTimeout: 3m
  failureThreshold: {rollout: "10%"}

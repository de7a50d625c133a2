# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# A policy says how a change reaches the hosts of a fleet. `upTo` is cumulative: first 1 host, then a quarter of all,
# and whatever is left forms a last wave, `rest`. Times are short here, because a demo should not take an evening.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: demo
  description: One real host first, then a quarter of the fleet when somebody approves, then the rest
spec:
  waves:
    - name: canary
      selector: {matchLabels: {demo.real: "true"}}
      upTo: 1
    - name: quarter
      upTo: "25%"
      approval: required
  maxConcurrent: 10
  healthWait: 5s
  targetTimeout: 3m
  # no failure is allowed in any wave: the first one pauses the rollout
  failureThreshold: {wave: 0}
  onThreshold: pause

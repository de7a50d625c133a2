# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# How a change reaches the hosts of a fleet. `upTo` counts from the start of the rollout: 1, then a tenth of all, then half;
# what is left follows.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: careful
  description: One host, a tenth when somebody approves, half, the rest; on working days in the morning
spec:
  waves:
    - {name: canary, upTo: 1, bake: 15m}
    - {name: tenth, upTo: "10%", approval: required}
    - {name: half, upTo: "50%"}
  maxConcurrent: "10%"
  healthWait: 2m
  failureThreshold: {wave: "10%"}
  onThreshold: pause
  maintenanceWindows:
    - {days: [mon, tue, wed, thu], start: "08:00", end: "12:00", timezone: Europe/Berlin}

# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# Controls how a change reaches a fleet's hosts. `upTo` is cumulative: 1 host, then a tenth of the fleet, then half. The
# remaining hosts follow in a last wave.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: careful
  description: One host, a tenth after an approval, half, then the rest; on weekday mornings
spec:
  waves:
    - {name: canary, upTo: 1, bake: 15m}
    - {name: tenth, upTo: "10%", approval: required}
    - {name: half, upTo: "50%"}
  maxConcurrent: "10%"
  healthWait: 2m
  # Reverts a host that delivers less telemetry after a change. Once your hosts have traffic and an updater, set
  # `onNoEvidence: hold`, so that a wave ends only on proof.
  # A canary that may be losing data is also reverted if nobody answers its hold within an hour.
  dataFlow: {onNoEvidence: continue, returnAfter: 1h}
  failureThreshold: {wave: "10%"}
  onThreshold: pause
  maintenanceWindows:
    - {days: [mon, tue, wed, thu], start: "08:00", end: "12:00", timezone: Europe/Berlin}

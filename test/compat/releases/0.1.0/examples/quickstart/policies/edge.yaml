# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# Many hosts on slow links: only at night and at weekends, a canary that is watched for a while, then site by site.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: edge
  description: At night and at weekends, a canary first, two people before it becomes wide
spec:
  waves:
    - name: canary
      upTo: 1
      # the next wave waits this long after this one
      bake: 2h
    - name: frankfurt
      # only hosts that match; `upTo` would be a share of those
      selector: {matchLabels: {site: fra}}
      approval: required
      bake: 1h
    - name: half
      # cumulative over the whole rollout
      upTo: "50%"
      approval: two_person
  maxConcurrent: "5%"
  # the collector must report the new version and stay healthy this long
  healthWait: 5m
  # without progress; a growing download is progress
  targetTimeout: 1h
  targetMaxTime: 6h
  # how many failures are allowed, rounded down
  failureThreshold: {wave: "2%", rollout: "5%"}
  onThreshold: rollback
  # hosts that are away for two hours do not hold up the wave; they are updated when they come back
  offline: {action: skip, after: 2h}
  # a newer commit waits until this rollout has ended, so that a busy repository gets past its canary
  onNewChange: queue
  maintenanceWindows:
    # the day is the day of the start: the window of thursday ends on friday at four
    - {days: [mon, tue, wed, thu], start: "22:00", end: "04:00", timezone: Europe/Berlin}
    - {days: [sat, sun], start: "00:00", end: "24:00", timezone: Europe/Berlin}
  # start a host only if it is expected to finish before the window closes
  finishInWindow: true
  spacing: 10s
  approvalTimeout: 72h

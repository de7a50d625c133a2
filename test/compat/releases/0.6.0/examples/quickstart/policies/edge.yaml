# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# For many hosts on slow links: only at night and on weekends, a canary with bake time, then site by site.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: edge
  description: Nights and weekends only, a canary first, and two approvals before the wide rollout
spec:
  waves:
    - name: canary
      upTo: 1
      # Time to wait before the next wave starts.
      bake: 2h
    - name: frankfurt
      # Only matching hosts. Here, `upTo` would be a share of those hosts.
      selector: {matchLabels: {site: fra}}
      approval: required
      bake: 1h
    - name: half
      # Cumulative over the whole rollout.
      upTo: "50%"
      approval: two_person
  maxConcurrent: "5%"
  # The collector must report the new version and stay healthy for this long.
  healthWait: 5m
  # It must also deliver as much telemetry as before. A wave in which no host shows that pauses the rollout.
  dataFlow: {}
  # Maximum time without progress. An advancing download counts as progress.
  targetTimeout: 1h
  targetMaxTime: 6h
  # Number of failures allowed, rounded down.
  failureThreshold: {wave: "2%", rollout: "5%"}
  onThreshold: rollback
  # Hosts that are offline for two hours do not block the wave. They are updated when they reconnect.
  offline: {action: skip, after: 2h}
  # A newer commit waits until this rollout ends, so that frequent commits do not keep restarting the canary.
  onNewChange: queue
  maintenanceWindows:
    # A window belongs to the day it starts: Thursday's window ends on Friday at 04:00.
    - {days: [mon, tue, wed, thu], start: "22:00", end: "04:00", timezone: Europe/Berlin}
    - {days: [sat, sun], start: "00:00", end: "24:00", timezone: Europe/Berlin}
  # Start a host only if it is expected to finish before the window closes.
  finishInWindow: true
  spacing: 10s
  approvalTimeout: 72h

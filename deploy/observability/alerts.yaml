# Rules for Prometheus. Every replica tells the same of the database, hence `max by` instead of sums over replicas.
# `page` names where the repository's documentation goes on. Thresholds are meant to be changed.
groups:
  - name: myriarch-rollouts
    rules:
      - alert: MyriarchRolloutWaits
        expr: time() - max by (fleet, reason) (myriarch_rollout_waiting_since_timestamp_seconds{reason!="threshold"}) > 4 * 3600
        labels: { severity: warning }
        annotations:
          summary: "A rollout of {{ $labels.fleet }} has waited for a person for {{ $value | humanizeDuration }} ({{ $labels.reason }})"
          description: "`myrctl rollouts show` says what it waits for: approve the wave, or resume, roll back or abort it."
          page: docs/guides/rollouts.md#controls
      - alert: MyriarchRolloutPausedByThreshold
        expr: max by (fleet) (myriarch_rollout_waiting_since_timestamp_seconds{reason="threshold"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "Too many hosts of {{ $labels.fleet }} failed: its rollout has paused itself"
          description: "Look at the failed targets (`myrctl rollouts show FLEET/N --targets`) before you resume; `rollback` takes back what was changed."
          page: docs/operate/troubleshooting.md#a-bad-release
      - alert: MyriarchNoWorker
        expr: sum(max by (state) (myriarch_workers)) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No worker lives: rollouts stand still, and Git is not read"
          description: "Start `myriarchd --roles worker`; what was running goes on by itself."
          page: docs/operate/server.md#outages
      - alert: MyriarchTemporalAway
        expr: max(myriarch_temporal_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Temporal answers no replica: rollouts stand still"
          description: "`pause` and `abort` work without it. See that it runs and that `temporal.address` is reachable; afterwards everything goes on by itself."
          page: docs/operate/troubleshooting.md#temporal-is-down
  - name: myriarch-git
    rules:
      - alert: MyriarchGitNotFetched
        expr: time() - max(myriarch_git_fetched_timestamp_seconds) > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Git was fetched last {{ $value | humanizeDuration }} ago: newer commits are not seen"
          description: "`myrctl gitops status` says why the repository cannot be read. With a `gitops.pollInterval` of ten minutes or more raise the bound."
          page: docs/operate/troubleshooting.md#a-rollout-is-stuck
      - alert: MyriarchGitError
        expr: max(myriarch_git_state{state="error"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The newest revision of Git is not in force"
          description: "`myrctl gitops status` names file and line of what is refused, or why the repository cannot be read. The commit before stays in force."
          page: docs/operate/troubleshooting.md#a-rollout-is-stuck
  - name: myriarch-artifacts
    rules:
      - alert: MyriarchDepotSilent
        expr: max by (depot) (myriarch_depot_up) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Depot {{ $labels.depot }} does not answer the server"
          description: "`myrctl depots status` has the cause. See that it runs and is reachable, or remove it when it is gone for good."
          page: docs/operate/depots.md#when-something-is-wrong
      - alert: MyriarchDepotDiskFailed
        expr: depot_disk_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Disk {{ $labels.disk }} of {{ $labels.instance }} has failed"
          description: "The other disks and depots serve on. Replace it; it is filled again by itself."
          page: docs/operate/depots.md#when-something-is-wrong
      - alert: MyriarchArtifactLost
        expr: sum(max by (state) (myriarch_artifacts{state=~"lost|unreachable"})) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} wanted artifacts are on no depot that answers: no host can be given them"
          description: "`myrctl artifacts list` names them. Bring the depots back; what is lost is fetched again, what was uploaded must be uploaded again."
          page: docs/operate/depots.md#check-replication
      - alert: MyriarchArtifactDegraded
        expr: max(myriarch_artifacts{state="degraded"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} wanted artifacts have fewer copies than they should"
          description: "Bring depots back, or add one; copies are made by themselves."
          page: docs/operate/depots.md#check-replication
  - name: myriarch-fleet
    rules:
      - alert: MyriarchCollectorsOffline
        expr: >-
          sum(max by (fleet) (myriarch_collectors{state="offline"}))
          / sum(max by (fleet, state) (myriarch_collectors)) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of all collectors are offline"
          description: "Many at once are seldom the hosts: look at the proxy in front of `/v1/opamp`, at its certificate, and at `myrctl agents explain UID` of one of them."
          page: docs/operate/troubleshooting.md#a-host-does-not-connect
  - name: myriarch-server
    rules:
      - alert: MyriarchAuditHeadWentBack
        expr: max(myriarch_audit_head) < max_over_time(max(myriarch_audit_head)[1h:1m])
        labels: { severity: critical }
        annotations:
          summary: "The newest rows of the audit log are gone"
          description: "Somebody cut them off, or the database was restored to an earlier moment. `myrctl audit verify --head HASH` with the label `hash` of before says whether the chain still has it."
          page: docs/operate/backup.md#restore-the-database
      - alert: MyriarchDatabaseAway
        expr: max(myriarch_database_up) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The database answers no replica: nothing can be read or changed"
          description: "Hosts keep what they have. See that PostgreSQL runs; the servers go on by themselves."
          page: docs/operate/server.md#outages
      - alert: MyriarchApiErrors
        expr: >-
          sum(rate(myriarch_http_request_duration_seconds_count{status="5xx"}[10m]))
          / sum(rate(myriarch_http_request_duration_seconds_count[10m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the API's answers are errors of the server"
          description: "Its log has each with its `requestId` and cause. 503 with `database_unavailable` or `control_unanswered`: look at the database, at Temporal, at the workers."
          page: docs/operate/monitoring.md#logs
      - alert: MyriarchNotificationsFail
        expr: max(myriarch_notifications_undelivered{state="failed"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} notifications were given up in the last day: somebody was not told"
          description: "`myrctl notifications list` names receiver and cause; what failed can be sent again."
          page: docs/guides/notifications.md#delivery-failures
      - alert: MyriarchWorkflowTasksWait
        expr: histogram_quantile(0.95, sum by (le) (rate(myriarch_temporal_workflow_task_wait_seconds_bucket[10m]))) > 5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Workflow tasks wait more than 5 s for a worker"
          description: "Rollouts and controls are slow. Check the CPU of the workers and of Temporal; add a worker if they are busy."
          page: docs/operate/monitoring.md#metrics
      - alert: MyriarchNotScraped
        expr: up{job=~"myriarch|myriarch-worker|myriarch-depot"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} gives no metrics"
          description: "See that the process runs. One replica or depot less is no harm by itself; the other alerts are blind without any."
          page: docs/operate/server.md#health-checks

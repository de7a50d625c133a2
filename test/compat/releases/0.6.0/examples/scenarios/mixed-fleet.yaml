# A fleet with typical problems: some hosts are slow, some fail, and some go offline for a while.
#   myriarch-sim --server ws://127.0.0.1:8080 --token-file token --scenario mixed-fleet.yaml --report account.json
# Change the size with --hosts 10000. The same seed and number of hosts reproduce the same decisions.
seed: 7
hosts: 1000
connectPerSecond: 80
heartbeat: 30s
end: 30m

groups:
  - name: web
    share: 60%
    versions: { 0.160.0: 3, 0.161.0: 1 }
    attributes: { service.tier: web, deployment.environment: production }
    latency: { median: 20ms, p99: 400ms }
    step: { min: 500ms, max: 2s }
    steps:
      downloading: { median: 5s, p99: 60s }
      health_check: { min: 3s, max: 15s }
    faults:
      - { kind: fail, step: verifying, class: preflight, share: 1% }
      - { kind: rolled_back, share: 2%, times: 1 } # the second attempt succeeds
      - { kind: rollback_failed, share: 0.5% }
      - { kind: flapping, share: 1%, every: 30s, for: 2s }

  - name: edge
    share: 30%
    arch: arm64
    transport: http
    attributes: { service.tier: edge }
    latency: { min: 50ms, max: 2s }
    faults:
      - { kind: offline, share: 2% }
      - { kind: config_slow, share: 5%, for: 45s }
      - { kind: silent, share: 1% }

  - name: batch
    share: 10%
    version: 0.159.0
    apply: 5s
    faults:
      - { kind: config_failed, share: 3%, skip: 1, times: 1 } # the first configuration is good, the second fails
      - { kind: crash_loop, share: 2%, version: 0.162.0, every: 5s }

events:
  - { at: 3m, do: offline, groups: [edge], share: 25%, for: 90s }
  - { at: 6m, do: storm } # every connection drops at once
  - { at: 8m, every: 2m, times: 5, do: restart, groups: [batch], share: 10% }

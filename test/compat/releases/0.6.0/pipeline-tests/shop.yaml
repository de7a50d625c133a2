apiVersion: myriarch.dev/v1alpha1
kind: Fleet
metadata: { name: shop }
spec:
  selector: {}
  blueprint: shop
  version: { target: "0.161.0" }
  rolloutPolicy: all
---
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata: { name: all }
spec:
  waves: [{ name: all, upTo: "100%" }]
---
apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata: { name: shop }
spec:
  config:
    receivers:
      otlp:
        protocols:
          grpc: { endpoint: 127.0.0.1:4317, include_metadata: true }
      filelog:
        include: [/var/log/shop/*.log]
        multiline: { line_start_pattern: '^\d{4}-' }
        operators:
          - type: regex_parser
            regex: '(?s)^(?P<time>\S+) (?P<level>[A-Z]+) (?P<message>.*)$$'
            timestamp: { parse_from: attributes.time, layout: "%Y-%m-%dT%H:%M:%S" }
            severity: { parse_from: attributes.level }
          - { type: move, from: attributes.message, to: body }
      file_log/pods:
        include: [/var/log/pods/*/*/*.log]
        include_file_path: true
        operators: [{ type: container }]
    processors:
      memory_limiter: { check_interval: 1s, limit_mib: 1 }
      k8sattributes: {}
      resource:
        attributes:
          - { key: region, value: "${env:REGION:-eu}", action: upsert }
          - { key: tenant, from_context: metadata.x-tenant, action: upsert }
      transform/route:
        error_mode: propagate
        log_statements:
          - set(log.attributes["route"], log.attributes["path"]) where log.attributes["path"] != nil
      filter/health:
        logs:
          log_record: ['attributes["route"] == "/healthz"']
      filter/debug:
        logs:
          log_record: ["severity_number > 0 and severity_number < SEVERITY_NUMBER_INFO"]
      redaction:
        allow_all_keys: true
        blocked_values: ["4[0-9]{15}"]
      # Each buffer would hold its data for longer than any test runs.
      batch: { timeout: 1h }
      groupbytrace: { wait_duration: 1h }
      tail_sampling:
        decision_wait: 1h
        drop_pending_traces_on_shutdown: true
        policies: [{ name: errors, type: status_code, status_code: { status_codes: [ERROR] } }]
    connectors:
      forward: {}
      spanmetrics:
        metrics_flush_interval: 1h
        exemplars: { enabled: true }
        histogram: { unit: ms, explicit: { buckets: [100ms] } }
    exporters:
      otlphttp: { endpoint: "${env:BACKEND}" }
      otlphttp/archive: { endpoint: "${env:ARCHIVE}" }
    service:
      pipelines:
        logs:
          receivers: [otlp, filelog, file_log/pods]
          processors:
            [memory_limiter, k8sattributes, resource, transform/route, filter/health, filter/debug, redaction, batch]
          exporters: [otlphttp]
        traces:
          receivers: [otlp]
          processors: [groupbytrace, batch]
          exporters: [forward, spanmetrics]
        traces/sampled:
          receivers: [forward]
          processors: [tail_sampling, batch]
          exporters: [otlphttp, otlphttp/archive]
        metrics:
          receivers: [otlp, spanmetrics]
          processors: [resource, batch]
          exporters: [otlphttp]

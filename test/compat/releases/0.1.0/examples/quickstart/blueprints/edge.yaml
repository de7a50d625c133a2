# yaml-language-server: $schema=../.schema/blueprint.schema.json
# Collectors at edge sites: host metrics and log files, sent to a gateway.
apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata:
  name: edge
  description: Host metrics and log files of an edge site, sent to its gateway
spec:
  extends: base
  parameters:
    gateway:
      type: string
      required: true
      pattern: "^[a-z0-9.-]+:[0-9]+$"
      description: Host and port of the gateway's OTLP endpoint
    logPaths:
      type: list
      default: []
      description: Log files to read; none means that the fragment below is left out
    scrapeInterval:
      type: string
      default: 60s
      enum: [15s, 30s, 60s]
      description: How often host metrics are read
  config:
    receivers:
      hostmetrics:
        collection_interval: "{{ parameters.scrapeInterval }}"
        scrapers:
          cpu: {}
          disk: {}
          filesystem: {}
          load: {}
          memory: {}
          network: {}
    processors:
      memory_limiter:
        check_interval: 1s
        limit_percentage: 75
        spike_limit_percentage: 15
      resource:
        attributes:
          - {key: site, value: "{{ inventory.labels.site }}", action: upsert}
          # labels of the fleet are for templates (and people); they do not decide who belongs to it
          - {key: team, value: "{{ .fleet.labels.team }}", action: upsert}
    exporters:
      # null removes what the parent has
      debug: null
      otlp/gateway:
        endpoint: "{{ parameters.gateway }}"
        headers:
          # read by the collector from the environment of its service; no secret stands in Git
          authorization: "Bearer ${env:GATEWAY_TOKEN}"
        sending_queue: {queue_size: 5000}
    service:
      pipelines:
        metrics:
          receivers: [otlp, hostmetrics]
          processors: [memory_limiter, resource, batch]
          exporters: [otlp/gateway]
  fragments:
    - name: log-files
      when: parameters.logPaths.size > 0
      config:
        receivers:
          filelog:
            # a scalar that is exactly one {{ … }} keeps the type of its value: here a list
            include: "{{ parameters.logPaths }}"
            start_at: end
            operators:
              - {type: json_parser, if: 'body matches "^{"'}
        service:
          pipelines:
            logs:
              receivers: [filelog]
              processors: [memory_limiter, resource, batch]
              exporters: [otlp/gateway]

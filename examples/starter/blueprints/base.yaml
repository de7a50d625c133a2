# yaml-language-server: $schema=../.schema/blueprint.schema.json
# A blueprint is a collector configuration in which every string value is a template: {{ agent.hostName }}, {{
# fleet.name }}, {{ parameters.endpoint }}. ${env:NAME} passes through unchanged, so secrets stay on the hosts.
apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata:
  name: base
  description: Host metrics, and logs, metrics and traces over OTLP, sent to one backend
spec:
  parameters:
    endpoint:
      type: string
      default: https://otlp.example.com
      description: Where the collectors send data; a fleet or a host can override it
    interval:
      type: string
      default: 60s
      pattern: "^[0-9]+(s|m)$"
      description: How often to collect host metrics
  config:
    extensions:
      health_check:
        endpoint: 127.0.0.1:13133
    receivers:
      otlp:
        protocols:
          grpc: {endpoint: 127.0.0.1:4317}
          http: {endpoint: 127.0.0.1:4318}
      # Collectors before 0.151.0 call this receiver hostmetrics.
      host_metrics:
        collection_interval: "{{ parameters.interval }}"
        scrapers:
          cpu: {}
          memory: {}
          load: {}
    processors:
      batch: {}
      resource:
        attributes:
          - {key: host.name, value: "{{ agent.hostName }}", action: upsert}
          - {key: fleet, value: "{{ fleet.name }}", action: upsert}
    exporters:
      otlp_http:
        endpoint: "{{ parameters.endpoint }}"
        headers:
          # Set it on each host: `myriarch-updater enroll --env-file FILE`. Remove the header if you need no token.
          authorization: Bearer ${env:OTLP_TOKEN}
    service:
      extensions: [health_check]
      # Lets the data flow gate see rejected requests, and the bytes that are sent.
      telemetry:
        metrics: {level: detailed}
      pipelines:
        logs:
          receivers: [otlp]
          processors: [resource, batch]
          exporters: [otlp_http]
        metrics:
          receivers: [otlp, host_metrics]
          processors: [resource, batch]
          exporters: [otlp_http]
        traces:
          receivers: [otlp]
          processors: [resource, batch]
          exporters: [otlp_http]
  # Fragments are merged in order where `when` is true. They append to the component lists of pipelines.
  fragments:
    - name: disks
      when: inventory.labels.disks == "watched"
      config:
        receivers:
          host_metrics:
            scrapers:
              disk: {}
              filesystem: {}

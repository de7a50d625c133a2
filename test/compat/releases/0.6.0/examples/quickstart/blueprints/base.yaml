# yaml-language-server: $schema=../.schema/blueprint.schema.json
# A blueprint is a template of the collector configuration. Every string value in `config` is a Liquid template (`{{ …
# }}`); keys are not. `${env:X}` and `${file:/x}` are resolved by the collector on the host, never by the server.
apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata:
  name: base
  description: Common settings for every collector, including the health endpoint
spec:
  # The parameters that fleets and inventory entries may set. Any other parameter is an error.
  parameters:
    healthPort:
      type: integer
      default: 13133
      minimum: 1
      maximum: 65535
      description: Port of the health endpoint, for hosts that do not report their own
  config:
    extensions:
      health_check:
        # If the host reports a port as an attribute, use that one.
        endpoint: '127.0.0.1:{{ agent.attributes["demo.health_port"] | default: parameters.healthPort }}'
    receivers:
      otlp:
        protocols:
          grpc:
            endpoint: 127.0.0.1:4317
    processors:
      batch: {}
    exporters:
      debug: {}
    service:
      extensions: [health_check]
      pipelines:
        metrics:
          receivers: [otlp]
          processors: [batch]
          exporters: [debug]

# yaml-language-server: $schema=../.schema/blueprint.schema.json
# A blueprint is a template of the collector configuration. Every string in `config` is a template (Liquid, `{{ … }}`);
# keys are not. `${env:X}` and `${file:/x}` belong to the collector: it reads them on the host, the server never does.
apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata:
  name: base
  description: What every collector has, a health endpoint that its supervisor asks
spec:
  # what fleets and inventory entries may set; anything else they set is an error
  parameters:
    healthPort:
      type: integer
      default: 13133
      minimum: 1
      maximum: 65535
      description: Port of the health endpoint, for hosts that do not report one of their own
  config:
    extensions:
      health_check:
        # a host that reports its port as an attribute gets that one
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

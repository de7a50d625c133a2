# yaml-language-server: $schema=../.schema/blueprint.schema.json
apiVersion: myriarch.dev/v1alpha1
kind: Blueprint
metadata:
  name: demo
  description: The base, with the host's own metrics where the inventory asks for them
spec:
  # everything of `base` comes first; what stands here is merged over it: maps deep, lists as a whole
  extends: base
  config:
    processors:
      resource:
        attributes:
          - {key: fleet, value: "{{ .fleet.name }}", action: upsert}
          - {key: host.name, value: "{{ .agent.hostName }}", action: upsert}
    service:
      pipelines:
        metrics:
          processors: [resource, batch]
  # a fragment is merged only where its condition is true; it adds to the component lists of `service`
  fragments:
    - name: host-metrics
      when: inventory.labels.metrics == "host"
      config:
        receivers:
          hostmetrics:
            scrapers:
              cpu: {}
              memory: {}
        service:
          pipelines:
            metrics:
              receivers: [hostmetrics]

# yaml-language-server: $schema=../../.schema/pipeline-test.schema.json
# `myrctl test` sends each input through the fleet's processors, in the collector of the fleet's version, and checks what
# the exporters get. Nothing reaches your backend. An expected record lists only the fields that matter.
fleet: linux
sample: web-1
tests:
  - name: host metrics name their host and fleet
    input:
      host_metrics:
        metrics:
          - {name: system.cpu.load_average.1m, value: 0.5}
    expect:
      otlp_http:
        metrics:
          - name: system.cpu.load_average.1m
            value: 0.5
            resource: {host.name: web-1, fleet: linux}

  - name: spans get the host's name instead of their container's
    input:
      otlp:
        resource: {service.name: shop, host.name: container-4f2a}
        spans:
          - {name: GET /cart, kind: server}
    expect:
      otlp_http:
        spans:
          - name: GET /cart
            resource: {service.name: shop, host.name: web-1}
        excludes:
          text: [container-4f2a]

  - name: logs name their host and fleet
    input:
      otlp:
        resource: {service.name: shop}
        logs:
          - {body: order placed}
    expect:
      otlp_http:
        logs:
          - body: order placed
            resource: {service.name: shop, host.name: web-1, fleet: linux}

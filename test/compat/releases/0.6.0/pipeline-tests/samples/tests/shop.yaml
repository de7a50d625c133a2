fleet: shop
tests:
  - name: filter
    input:
      otlp:
        logs:
          - { body: cache miss, severity: DEBUG }
          - { body: order placed, severity: INFO }
    expect:
      otlphttp:
        logs:
          - { body: order placed }

  - name: redaction
    input:
      otlp:
        logs:
          - { body: paid, attributes: { card: "4111111111111111" } }
    expect:
      otlphttp:
        logs: [{ body: paid }]
        excludes:
          text: ["4111111111111111"]

  - name: order
    input:
      otlp:
        logs:
          - { body: probe, attributes: { path: /healthz } }
    expect:
      otlphttp:
        logs: []

  - name: parser
    input:
      filelog:
        file: /var/log/shop/app.log
        lines: |
          2026-03-01T10:00:00 ERROR payment failed
            at pay.js:1
    expect:
      otlphttp:
        logs:
          - body: "payment failed\n  at pay.js:1"
            severity: ERROR
            time: 2026-03-01T11:00:00+01:00
            attributes: { log.file.name: app.log }

  - name: pods
    stubs:
      k8sattributes: { resource: { k8s.deployment.name: cart } }
    input:
      file_log/pods:
        file: /var/log/pods/shop_cart-1_49cc7c1f-d370-2c40-b268-6ea7486091d6/cart/0.log
        lines: |
          2026-03-01T10:00:00.000000001Z stdout P one
          2026-03-01T10:00:00.000000002Z stdout F line
          2026-03-01T10:00:00.000000003Z stdout P unfinished
    expect:
      otlphttp:
        logs:
          - { body: oneline, resource: { k8s.pod.name: cart-1, k8s.deployment.name: cart } }
          - { body: unfinished }

  - name: buffers
    input:
      otlp:
        resource: { service.name: shop }
        spans:
          - { name: checkout, trace: failed, duration: 1500ms }
          - { name: charge, trace: failed, status: error }
          - { name: checkout, duration: 20ms }
    expect:
      otlphttp:
        spans: [{ name: checkout, duration: 1500ms }, { name: charge }]
        includes:
          metrics:
            - { name: { $matches: calls$ }, value: 2, attributes: { span.name: checkout }, resource: { region: eu } }
            - { type: histogram, buckets: [1, 1], sum: 1520, exemplars: { $exists: true } }

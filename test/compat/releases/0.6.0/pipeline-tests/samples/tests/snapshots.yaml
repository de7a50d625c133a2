fleet: shop
tests:
  - name: logs from a file
    input:
      otlp:
        otlpJson: logs.json
    snapshot: true
  - name: parsed lines
    input:
      filelog:
        lines: |
          2026-03-01T10:00:00 ERROR payment failed
            at pay.js:1
    snapshot: true
  - name: spans and their metrics
    input:
      otlp:
        resource:
          service.name: shop
        spans:
          - name: checkout
            trace: failed
            kind: server
            duration: 1500ms
          - name: charge
            trace: failed
            status: error
            statusMessage: declined
    snapshot: true

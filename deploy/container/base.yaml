# The server's configuration is merged over this file. The updater polls this endpoint for the collector's health.
extensions:
  health_check:
    endpoint: 127.0.0.1:13133
service:
  extensions: [health_check]

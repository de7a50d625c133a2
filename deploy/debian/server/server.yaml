# Replace the example addresses. All keys: /usr/share/doc/myriarch-server/reference/configuration.md
server:
  listen: 127.0.0.1:8080 # plain HTTP, for a proxy that terminates TLS
  publicUrl: https://fleet.example.com
  trustedProxies: [loopback]
secrets:
  keyFile: /etc/myriarch/server-secrets/key
gitops:
  url: https://git.example.com/collectors.git
  # credentials: { tokenFile: /etc/myriarch/server-secrets/git-token }
artifacts:
  sourceBaseUrl: https://github.com/open-telemetry/opentelemetry-collector-releases/releases/download
  trustedRootFile: /etc/myriarch/trusted_root.json
  stagingDir: /var/lib/myriarch/staging
depots:
  controlTokenFile: /etc/myriarch/server-secrets/depot-control
  readTokenFile: /etc/myriarch/server-secrets/depot-read
  # nodes:
  #   - { nodeId: depot-1, controlUrl: "https://depot-1.example.com:7701", readUrl: "https://depot-1.example.com:7702" }
database:
  urlFile: /etc/myriarch/server-secrets/database-url
temporal:
  address: temporal.example.com:7233
  namespace: default # must exist
telemetry:
  metricsListen: 127.0.0.1:9464

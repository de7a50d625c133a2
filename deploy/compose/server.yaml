# Configuration of myriarchd for docker-compose.yml. Validate it with `myriarchd check-config --config FILE`.
# The addresses of the server, repository, releases and Temporal come from the environment in docker-compose.yml.
plaintextHosts: [postgresql, temporal, depot-1, depot-2, depot-3] # the containers on this machine's bridge network
server:
  listen: 0.0.0.0:8080
secrets:
  keyFile: /run/secrets/secrets_key
gitops:
  credentials: { tokenFile: /run/secrets/git_token } # remove this line for a public repository
  webhookSecretFile: /run/secrets/webhook_secret
artifacts:
  trustedRootFile: /etc/myriarch/trusted_root.json
  stagingDir: /var/lib/myriarch/staging
depots:
  controlTokenFile: /run/secrets/depot_control_token
  readTokenFile: /run/secrets/depot_read_token
  nodes:
    - { nodeId: depot-1, zone: zone-1, controlUrl: "http://depot-1:7701", readUrl: "http://depot-1:7702" }
    - { nodeId: depot-2, zone: zone-2, controlUrl: "http://depot-2:7701", readUrl: "http://depot-2:7702" }
    - { nodeId: depot-3, zone: zone-3, controlUrl: "http://depot-3:7701", readUrl: "http://depot-3:7702" }
database:
  urlFile: /run/secrets/database_url
temporal:
  uiUrl: http://127.0.0.1:8233
telemetry:
  metricsListen: 0.0.0.0:9464
  workerMetricsListen: 0.0.0.0:9466

# myriarchd of the compose file. `myriarchd check-config --config FILE` says whether it is valid.
server:
  listen: 0.0.0.0:8080
  publicUrl: https://myriarch.example.com # what browsers, agents and links use; TLS ends in front of the replicas
secrets:
  keyFile: /run/secrets/secrets_key
gitops:
  url: https://git.example.com/fleet/collectors.git
  webhookSecretFile: /run/secrets/webhook_secret
artifacts:
  trustedRootFile: /etc/myriarch/trusted_root.json
  stagingDir: /var/lib/myriarch/staging
depots:
  controlTokenFile: /run/secrets/depot_control_token
  readTokenFile: /run/secrets/depot_read_token
database:
  urlFile: /run/secrets/database_url
temporal:
  uiUrl: http://127.0.0.1:8233
telemetry:
  metricsListen: 0.0.0.0:9464
  workerMetricsListen: 0.0.0.0:9466

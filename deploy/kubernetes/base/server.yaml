# What fits the manifests: ports, folders, mounted secrets. What is yours stands in installation.env.
server:
  listen: 0.0.0.0:8080
secrets:
  keyFile: /run/secrets/myriarch-server/secrets_key
gitops:
  webhookSecretFile: /run/secrets/myriarch-server/webhook_secret
artifacts:
  trustedRootFile: /etc/myriarch-trusted-root/trusted_root.json
  stagingDir: /var/lib/myriarch/staging # the clone lies beside it, on the same volume
depots:
  controlTokenFile: /run/secrets/myriarch-depots/control_token
  readTokenFile: /run/secrets/myriarch-depots/read_token
database:
  urlFile: /run/secrets/myriarch-server/database_url
telemetry:
  metricsListen: 0.0.0.0:9464 # takes no credential: network.yaml says who reaches it
  workerMetricsListen: 0.0.0.0:9466

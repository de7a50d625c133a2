# Settings that match the manifests: ports, directories, mounted secrets. Put your own in installation.env.
plaintextHosts: ["myriarch-depot-*.myriarch-depot"] # network.yaml lets only the server and other depots connect
server:
  listen: 0.0.0.0:8080
secrets:
  keyFile: /run/secrets/myriarch-server/secrets_key
gitops:
  webhookSecretFile: /run/secrets/myriarch-server/webhook_secret
artifacts:
  trustedRootFile: /etc/myriarch-trusted-root/trusted_root.json
  stagingDir: /var/lib/myriarch/staging # the clone is next to it, on the same volume
depots:
  controlTokenFile: /run/secrets/myriarch-depots/control_token
  readTokenFile: /run/secrets/myriarch-depots/read_token
database:
  urlFile: /run/secrets/myriarch-server/database_url
telemetry:
  metricsListen: 0.0.0.0:9464 # no authentication: network.yaml restricts access
  workerMetricsListen: 0.0.0.0:9466

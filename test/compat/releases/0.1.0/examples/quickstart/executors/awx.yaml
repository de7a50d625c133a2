# yaml-language-server: $schema=../.schema/executor.schema.json
# A job of AWX installs the release. Git names the secret, and only its name; whether the server may read it, and send
# it to this URL, is decided by `executors.secrets` of the server's own configuration.
apiVersion: myriarch.dev/v1alpha1
kind: Executor
metadata:
  name: awx
  description: The job template install-otelcol of AWX
spec:
  type: awx
  awx:
    url: https://awx.example.com
    jobTemplate: install-otelcol
    tokenFile: awx-token
    extraVars: {change_ticket: standard}
    verifyTls: true
    pollInterval: 15s
    timeout: 45m

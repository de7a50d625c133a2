# yaml-language-server: $schema=../.schema/executor.schema.json
# An AWX job installs the release. Git contains only the name of the secret. The server's `executors.secrets` setting
# decides whether the secret may be read and sent to this URL.
apiVersion: myriarch.dev/v1alpha1
kind: Executor
metadata:
  name: awx
  description: Runs the AWX job template install-otelcol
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

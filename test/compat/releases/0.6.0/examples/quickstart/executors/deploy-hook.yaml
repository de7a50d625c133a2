# yaml-language-server: $schema=../.schema/executor.schema.json
# Sends a signed request (HMAC-SHA256) to your own deployment system. No fleet in this example uses it.
apiVersion: myriarch.dev/v1alpha1
kind: Executor
metadata:
  name: deploy-hook
  description: A signed request to the deployment system
spec:
  type: webhook
  webhook:
    url: https://deploy.example.com/hooks/otelcol
    secretEnv: DEPLOY_HOOK_SECRET
    timeout: 10s
    retries: 5

# yaml-language-server: $schema=../.schema/executor.schema.json
# The built-in executor under its own name: a fleet that names none gets it.
apiVersion: myriarch.dev/v1alpha1
kind: Executor
metadata:
  name: updater
  description: A package offer to the updater beside the collector
spec:
  type: updater

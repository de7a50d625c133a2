# yaml-language-server: $schema=../.schema/executor.schema.json
# The built-in executor, written out. A fleet that names no executor uses it.
apiVersion: myriarch.dev/v1alpha1
kind: Executor
metadata:
  name: updater
  description: Offers a package to the updater on the host
spec:
  type: updater

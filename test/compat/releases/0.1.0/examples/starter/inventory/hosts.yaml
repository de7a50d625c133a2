# yaml-language-server: $schema=../.schema/inventory.schema.json
# What Git knows of single hosts. A host needs no entry to belong to a fleet; an entry gives it labels and parameters.
apiVersion: myriarch.dev/v1alpha1
kind: Inventory
metadata:
  name: hosts
spec:
  entries:
    - host: web-1
      labels: {site: berlin, disks: watched}
    - host: web-2
      labels: {site: berlin}
      parameters: {interval: 10s}

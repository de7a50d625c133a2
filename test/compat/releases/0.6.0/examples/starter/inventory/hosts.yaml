# yaml-language-server: $schema=../.schema/inventory.schema.json
# Labels and parameters for individual hosts. A host can join a fleet without an entry.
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

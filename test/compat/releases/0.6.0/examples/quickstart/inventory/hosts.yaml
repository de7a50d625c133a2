# yaml-language-server: $schema=../.schema/inventory.schema.json
apiVersion: myriarch.dev/v1alpha1
kind: Inventory
metadata:
  name: hosts
  description: Labels and parameters for individual hosts; a host can join a fleet without an entry
spec:
  entries:
    # Precedence of labels, highest first: inventory, enrollment token, the host's own attributes.
    - host: sim-0001
      labels: {site: lab, metrics: host}
      # These override the fleet's parameters, which override the blueprint's defaults.
      parameters: {healthPort: 13134}

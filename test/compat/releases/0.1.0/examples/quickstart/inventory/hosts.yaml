# yaml-language-server: $schema=../.schema/inventory.schema.json
apiVersion: myriarch.dev/v1alpha1
kind: Inventory
metadata:
  name: hosts
  description: What Git knows of single hosts; a host needs no entry to belong to a fleet
spec:
  entries:
    # labels here count over those of the enrollment token, and these over what the host reports of itself
    - host: sim-0001
      labels: {site: lab, metrics: host}
      # over the fleet's parameters, which are over the blueprint's defaults
      parameters: {healthPort: 13134}

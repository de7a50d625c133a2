# yaml-language-server: $schema=../.schema/inventory.schema.json
# Hosts of the fleets `edge` and `gateway`. An entry without a pin goes to whoever reports the host name, so pin the hosts
# whose labels or parameters matter.
apiVersion: myriarch.dev/v1alpha1
kind: Inventory
metadata:
  name: sites
  description: Edge sites and their gateways
spec:
  entries:
    - host: edge-fra-01
      labels: {tier: edge, site: fra}
    - host: edge-fra-02
      # this agent and no other
      instanceUid: 01890a5d-ac96-774b-bcce-b302099a8057
      labels: {tier: edge, site: fra}
      parameters: {scrapeInterval: 15s, logPaths: []}
    - host: edge-muc-01
      # whoever registered with this enrollment token
      credential: edge-muc
      labels: {tier: edge, site: muc}
      # With `expected: true` a host is shown as missing until it has connected. It is off here, because the hosts of
      # this file do not exist in the demo.
      expected: false

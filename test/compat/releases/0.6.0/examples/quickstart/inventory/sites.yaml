# yaml-language-server: $schema=../.schema/inventory.schema.json
# Hosts of the fleets `edge` and `gateway`. An unpinned entry applies to any agent that reports the host name, so pin
# the entries whose labels or parameters matter.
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
      # Pinned to this agent.
      instanceUid: 01890a5d-ac96-774b-bcce-b302099a8057
      labels: {tier: edge, site: fra}
      parameters: {scrapeInterval: 15s, logPaths: []}
    - host: edge-muc-01
      # Pinned to agents that enrolled with this token.
      credential: edge-muc
      labels: {tier: edge, site: muc}
      # With `expected: true`, a host is shown as missing until it connects. It is off here, because these hosts do not
      # exist in the demo.
      expected: false

# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# Reads the log files from the fleet's parameters.
name: edge-fra-01
attributes:
  host.name: edge-fra-01
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0
---
# Reads no log files: its inventory entry, pinned by UID, overrides the parameter.
name: edge-fra-02
attributes:
  host.name: edge-fra-02
  service.instance.id: 01890a5d-ac96-774b-bcce-b302099a8057
  os.type: linux
  host.arch: arm64
  service.name: otelcol-contrib
  service.version: 0.160.0

# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
name: sim-0001
attributes:
  host.name: sim-0001
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0
---
name: sim-0002
attributes:
  host.name: sim-0002
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0

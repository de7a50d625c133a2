# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# Sample agents are no hosts: every fleet is rendered for those that it matches, so that a mistake shows here and not on
# a host. One per kind of host that you have is enough.
name: web-1
attributes:
  host.name: web-1
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
---
name: other-host
attributes:
  host.name: db-1
  os.type: linux
  host.arch: arm64
  service.name: otelcol-contrib

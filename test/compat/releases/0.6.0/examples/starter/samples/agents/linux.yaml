# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# Sample agents are not real hosts. Every fleet is rendered for the samples that it matches, so that mistakes show up in
# validation instead of on a host. Add one for each kind of host that you have.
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

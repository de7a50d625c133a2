# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# no entry in the inventory: its enrollment token says what it is
name: gw-fra-01
tokenLabels: {tier: gateway, site: fra}
attributes:
  host.name: gw-fra-01
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0

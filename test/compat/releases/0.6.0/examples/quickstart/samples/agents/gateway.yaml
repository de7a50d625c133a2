# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# Has no inventory entry. Its labels come from its enrollment token.
name: gw-fra-01
tokenLabels: {tier: gateway, site: fra}
attributes:
  host.name: gw-fra-01
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0

# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# Sample agents are used only for validation. Every fleet is rendered for every sample that it matches, so a template
# that would fail on a host fails in CI instead. This sample has the attributes of a quickstart demo host.
name: demo-1
attributes:
  host.name: demo-1
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0
  demo.host: "true"
  demo.health_port: "13133"

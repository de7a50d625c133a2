# yaml-language-server: $schema=../../.schema/sample-agent.schema.json
# Sample agents are for validation only. Every fleet is rendered for every sample that it matches, so that a template
# that would fail on a host fails in CI. This one is a real host of the quickstart, as it reports itself.
name: real-1
attributes:
  host.name: real-1
  os.type: linux
  host.arch: amd64
  service.name: otelcol-contrib
  service.version: 0.160.0
  demo.real: "true"
  demo.health_port: "13133"

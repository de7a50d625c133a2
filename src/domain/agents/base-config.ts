/**
 * The remote configuration that returns a host to its base configuration. OpAMP cannot revoke a remote configuration, and
 * a supervisor stops its collector on an empty one. The pipeline carries no data: a collector needs one to start.
 */
export const BASE_CONFIG = {
  body: `\
# Sent by Myriarch after the first configuration failed. The collector runs the host's own configuration files.
receivers:
  nop: {}
exporters:
  nop: {}
service:
  pipelines:
    metrics/none:
      receivers: [nop]
      exporters: [nop]
`,
  /** SHA-256 of the body, in hexadecimal. Hosts and rows store it, so the body never changes. */
  hash: "4f999281cadb6a8a50676fcb98557bbe1022aa544dafccf269c982dcbc1db093",
} as const;

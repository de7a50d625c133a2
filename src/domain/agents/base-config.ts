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

/**
 * For a build without the `nop` components, which would reject `BASE_CONFIG`. A feature gate on such a host lets the
 * collector run without a pipeline.
 */
export const BASE_CONFIG_WITHOUT_NOP = {
  body: `\
# Sent by Myriarch after the first configuration failed. The collector runs the host's own configuration files.
extensions: {}
`,
  hash: "a7fcc9f59dc24b70c1ca65c6dafc06cbba6bf4ab00f11245ba38c2894e622f7c",
} as const;

export const BASE_CONFIGS = [BASE_CONFIG, BASE_CONFIG_WITHOUT_NOP] as const;

export const isBaseConfig = (hash: string | null | undefined): boolean => BASE_CONFIGS.some((it) => it.hash === hash);

/** The limits of a sample, and the name of its components in a collector. */

export const SAMPLE_LIMITS = {
  seconds: { least: 5, usual: 60, most: 300 },
  /** Of OTLP JSON. */
  bytes: 16 * 1024 ** 2,
  partBytes: 256 * 1024,
  parts: 80,
  costs: 50,
  /** How long the updater keeps a finished sample in memory. */
  keptMs: 120_000,
} as const;

export const TAP_NAME = "myriarch-sample";
/** Follows a pipeline's ID in that of its first part, while a sample splits it. */
export const HEAD_SUFFIX = `/${TAP_NAME}`;

export const isTap = (componentId: string): boolean => componentId.includes(`/${TAP_NAME}`);

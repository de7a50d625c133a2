/** API schemas for a sample of a host's telemetry. */
import { z } from "zod";
import { samplePublicKey, sampleSeconds } from "../diagnostics/wire.ts";
import { SAMPLE_LIMITS } from "../sampling/limits.ts";
import { commandBody } from "./agent-config.ts";
import { uid } from "./common.ts";

export const sampleRequest = z.strictObject({
  publicKey: samplePublicKey.describe("The host encrypts the sample to this X25519 key: its DER form, in Base64."),
  seconds: sampleSeconds.default(SAMPLE_LIMITS.seconds.usual),
  host: uid.optional().describe("The UID of the collector or updater to use, instead of the busiest host."),
  reason: commandBody.unwrap().unwrap().shape.reason,
  enriched: z
    .boolean()
    .optional()
    .describe("Record behind `k8s_attributes` and `resource_detection`, in pipelines that start with them."),
  warn: z.boolean().optional().describe("If the reloads have `costs`, return them without starting the sample."),
});
export type SampleRequest = z.output<typeof sampleRequest>;

export const startedSample = z.object({
  id: z.string(),
  host: z.string(),
  hostName: z.string(),
  seconds: z.int(),
  unsampled: z.array(z.string()).describe("Traffic that only other consenting hosts have, such as `logs from otlp`."),
  costs: z
    .array(z.string())
    .optional()
    .describe("What each reload does to the data, by component. Older updaters report none."),
  retryAfterSeconds: z
    .int()
    .nullable()
    .describe(
      "If set, the sample has not started, because of `warn`, or because the host must first watch its exporters' queues. Repeat the request for this host after that time, without `warn`.",
    ),
});
export type StartedSample = z.output<typeof startedSample>;

export const samplePartQuery = z.object({
  part: z.coerce.number().int().min(0).max(SAMPLE_LIMITS.parts).default(0),
});

export const samplePart = z.object({
  parts: z.int().nullable().describe("The number of parts. Null while the sample is being recorded."),
  data: z.string().describe("A part of the encrypted sample, in Base64."),
});

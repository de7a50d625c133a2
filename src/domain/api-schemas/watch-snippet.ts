/** The snippet that connects an existing collector, as the API shows it. */
import { z } from "zod";
import { SNIPPET_TARGETS } from "../watch/snippet-base.ts";

export const watchSnippetRequest = z.strictObject({
  for: z.enum(SNIPPET_TARGETS).default("file"),
  config: z
    .string()
    .max(128 * 1024)
    .optional()
    .describe(
      "The collector's configuration, Helm values or resource, whose lists the snippet keeps. Required for `helm` and `operator`. It is not stored.",
    ),
  collectorVersion: z
    .string()
    .max(200)
    .optional()
    .describe(
      "The output of the collector's `--version`, or an upstream release. An upstream image's tag takes precedence.",
    ),
  rawConfig: z
    .boolean()
    .optional()
    .describe(
      "Whether the collector reports its configuration as written, with any secrets that are written into it. " +
        "Default: true if the collector is known to support that.",
    ),
});

export const watchSnippetResponse = z.object({
  content: z.string().describe("A second configuration file, a Helm values file, or a merge patch."),
  secret: z.string().optional().describe("For Kubernetes, the manifest of the Secret with the token."),
  isExact: z.boolean().describe("The collector will report its configuration as written, which an import needs."),
  warnings: z.array(z.string()),
  steps: z.array(z.object({ text: z.string(), command: z.string().optional() })),
});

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
      "The collector's configuration, Helm values or resource, whose lists the snippet keeps. It is not stored.",
    ),
});

export const watchSnippetResponse = z.object({
  content: z.string().describe("A second configuration file, a Helm values file, or a merge patch."),
  secret: z.string().optional().describe("For Kubernetes, the manifest of the Secret with the token."),
  warnings: z.array(z.string()),
  steps: z.array(z.object({ text: z.string(), command: z.string().optional() })),
});

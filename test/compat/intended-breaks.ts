/** How this checkout breaks programs that were written against the latest release, on purpose. See README.md. */
import type { IntendedBreak } from "./support/intended.ts";

export const INTENDED_BREAKS: readonly IntendedBreak[] = [
  { changelog: "`import --keep-secrets`", breaks: { commands: ["myrctl import --keep-secrets"] } },
  {
    changelog: "`onNoEvidence: hold`",
    breaks: {
      files: [
        "rollout-policy.schema.json.spec.dataFlow.onNoEvidence: default changed",
        "myriarch.schema.json.spec.dataFlow.onNoEvidence: default changed",
      ],
    },
  },
];

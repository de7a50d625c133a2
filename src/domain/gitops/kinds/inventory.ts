/** kind: Inventory, with labels and parameters for individual hosts. Host names are case-insensitive. */
import { z } from "zod";
import { freeForm, labels } from "./fields.ts";

const entry = z
  .strictObject({
    host: z
      .string()
      .min(1)
      .max(253)
      .meta({
        description:
          "The host name that the agent reports (`host.name`), case-insensitive. A " +
          "host can have only one entry across all Inventory objects.",
        examples: ["edge-fra-01"],
      }),
    /** Accepts any 16 bytes, because OpAMP only recommends UUIDv7. */
    instanceUid: z
      .guid({ error: "must be an instance UID such as 01890a5d-ac96-774b-bcce-b302099a8057" })
      .optional()
      .meta({
        description:
          "Pins the entry to this agent. An unpinned entry stays with the machine that reported the host name first.",
      }),
    credential: z
      .string()
      .min(1)
      .optional()
      .meta({
        description:
          "Pins the entry to the name of an enrollment token or the subject of a certificate. " +
          "A pin to a token also holds for its successors by rotation.",
        examples: ["token-edge"],
      }),
    labels: labels.default({}).meta({
      description:
        "Labels of the host. In selectors, they override the credential's labels and the agent's reported attributes.",
      examples: [{ site: "fra", tier: "edge" }],
    }),
    parameters: freeForm.default({}).meta({
      description:
        "Parameter values for this host, which override the fleet's. Each name must be " +
        "declared by a blueprint or read as `inventory.parameters.<name>`.",
    }),
    expected: z.boolean().default(false).meta({
      description: "Whether to show the host as *missing* until it first connects.",
    }),
  })
  .meta({ description: "Labels and parameters for one host." });
export type InventoryEntry = z.infer<typeof entry>;

export const inventorySpec = z
  .strictObject({ entries: z.array(entry).default([]).meta({ description: "One entry per host." }) })
  .meta({
    description:
      "Defines labels and parameters for individual hosts, and optionally pins them to an agent or a credential.",
  });

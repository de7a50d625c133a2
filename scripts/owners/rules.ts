/** Every rule that `npm run check` enforces. Each topic has a file beside this one. */
import { COMPONENT_RULES } from "./components.ts";
import { DATA_FLOW_RULES } from "./data-flow.ts";
import type { OwnerRule } from "./owners.ts";

export const OWNER_RULES: readonly OwnerRule[] = [...COMPONENT_RULES, ...DATA_FLOW_RULES];

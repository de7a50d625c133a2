/** A plan's prediction of the data flow gate, as myrctl and the web UI word it. */
import type { Schemas } from "./client.ts";

type Gate = NonNullable<Schemas["PlanPreview"]["fleets"][number]["gate"]>;

function verdictText({ verdict, isBeforeRestart }: Gate): string {
  if (verdict === "hold")
    return isBeforeRestart === true
      ? "The rollout will be held before any restart"
      : "The gate will stop the rollout in its first wave";
  if (verdict === "fail") return "The change will fail on hosts that lack a variable or file";
  if (verdict === "revert") return "The gate will revert the first wave";
  return verdict === "clear" ? "Nothing speaks against the change" : "The plan cannot tell what the gate will do";
}

export const gateText = (it: Gate): string =>
  `${verdictText(it)}${it.basis === "sample" && it.verdict !== "unknown" ? ", if the traffic is like the sample" : ""}: ${it.reason}.`;

export const declareText = (policy: string): string =>
  `If that is intended, add to dataFlow.expected of policy ${policy}:`;

/** Lines of YAML. */
export const declarationLines = ({ declarations }: Gate): string[] =>
  declarations.map(
    (it) =>
      `- {${Object.entries(it)
        .map(([key, value]) => `${key}: ${JSON.stringify(value)}`)
        .join(", ")}}`,
  );

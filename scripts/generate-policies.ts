/** Fills the marked parts of docs/guides/policies.md with the planner's results for the starter policy. */
import { readFileSync, writeFileSync } from "node:fs";
import { DateTime } from "luxon";
import { parse } from "yaml";
import { SPECS } from "../src/domain/gitops/kinds.ts";
import { freezePolicy } from "../src/domain/rollout/policy.ts";
import { previewFleet, type FleetPreview } from "../src/domain/rollout/plan/preview.ts";
import { planHost, planInput } from "../test/support/rows/planning.ts";

export const POLICIES_PAGE = new URL("../docs/guides/policies.md", import.meta.url);

const source = readFileSync(new URL("../examples/starter/policies/careful.yaml", import.meta.url), "utf8");
const policy = freezePolicy("careful", SPECS.RolloutPolicy.parse((parse(source) as { spec: unknown }).spec));
const MONDAY = DateTime.fromISO("2027-01-11T08:00", { zone: "Europe/Berlin" });

const preview = (hosts: number): FleetPreview =>
  previewFleet({
    plan: planInput({ hosts: Array.from({ length: hosts }, (_, i) => planHost(`host-${i}`)) }),
    policy,
    distribution: null,
    version: null,
    hostOf: () => undefined,
    held: null,
    revoked: null,
    hasHostsInFlight: false,
    nowMs: MONDAY.toMillis(),
  });

const table = (head: string[], rows: (string | number)[][]): string =>
  [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");

function sizes(): string {
  const rows = [10, 11, 200].map((hosts) => {
    const { waves, maxConcurrent } = preview(hosts);
    const asking = waves.find(({ size, approval }) => size > 0 && approval !== "none");
    return [hosts, ...waves.map(({ size }) => size), maxConcurrent, asking?.name ?? "**none**"];
  });
  return table(["hosts", ...policy.waves.map(({ name }) => name), "at once", "approval before"], rows);
}

const PARTS: Record<string, () => string> = {
  policy: () => `\`\`\`yaml\n${source.replaceAll(/^ *#.*\n/gm, "")}\`\`\``,
  sizes,
};

/** The page with everything between `<!-- name -->` and `<!-- end -->` computed anew. */
export const policiesPage = (): string =>
  readFileSync(POLICIES_PAGE, "utf8").replaceAll(/<!-- (\w+) -->\n.*?<!-- end -->/gs, (_, name: string) => {
    const part = PARTS[name];
    if (part === undefined) throw new Error(`no part ${name}; there are: ${Object.keys(PARTS).join(", ")}`);
    return `<!-- ${name} -->\n${part()}\n\n<!-- end -->`;
  });

if (import.meta.main) writeFileSync(POLICIES_PAGE, policiesPage());

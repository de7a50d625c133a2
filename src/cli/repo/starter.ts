/** The files of a new repository: examples/starter, adapted to the options of `myrctl init`. */
import { starterFiles } from "../own-files.ts";
import { CannotRun } from "./revision.ts";

export type StarterOptions = { endpoint?: string; trial?: boolean };

const TRIAL_POLICY = `\
# yaml-language-server: $schema=../.schema/rollout-policy.schema.json
# For a trial: no maintenance window and no bake time. Switch the fleet to \`careful\` before production.
apiVersion: myriarch.dev/v1alpha1
kind: RolloutPolicy
metadata:
  name: trial
  description: One host, then the others after an approval; at any time
spec:
  waves:
    - {name: canary, upTo: 1}
    - {name: others, upTo: "100%", approval: required}
  maxConcurrent: 5
  healthWait: 10s
  failureThreshold: {wave: 0}
`;

/** The text of each file, by its relative path. */
export function starterWith({ endpoint, trial }: StarterOptions): Map<string, string> {
  const files = new Map(starterFiles().map(([path, text]) => [path.replaceAll("\\", "/"), text]));
  const replace = (path: string, from: string, to: string): void =>
    void files.set(
      path,
      (files.get(path) ?? "").replace(from, () => to),
    );
  if (endpoint !== undefined)
    replace("blueprints/base.yaml", "https://otlp.example.com", JSON.stringify(checked(endpoint)));
  if (trial === true) {
    files.set("policies/trial.yaml", TRIAL_POLICY);
    replace("fleets/linux.yaml", "rolloutPolicy: careful", "rolloutPolicy: trial");
    // The data flow gate needs three scrapes.
    replace("fleets/linux.yaml", "interval: 30s", "interval: 10s");
  }
  return files;
}

function checked(endpoint: string): string {
  const url = /^https?:\/\/\S+$/.test(endpoint) ? URL.parse(endpoint) : null;
  if (url === null) throw new CannotRun("--endpoint must be an OTLP/HTTP URL, such as https://otlp.example.com:4318");
  if (url.username !== "" || url.password !== "")
    throw new CannotRun(
      "--endpoint must not contain credentials, because it is stored in Git. Set OTLP_TOKEN on the hosts.",
    );
  return endpoint;
}

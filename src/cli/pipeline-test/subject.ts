/** What a test runs: the configuration and release that its fleet gives to its sample agent. */
import type { PlainMap } from "../../domain/gitops/parse/plain-json.ts";
import { readBack } from "../../domain/gitops/parse/yaml-source.ts";
import { fleets } from "../../domain/gitops/snapshot.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { mapAt } from "../../domain/pipeline-test/otlp.ts";
import { CannotTest, suggestion } from "../../domain/pipeline-test/problem.ts";
import type { TestSpec } from "../../domain/pipeline-test/test-schema.ts";
import { releaseOf } from "../collectors/release.ts";
import type { Release } from "../collectors/options.ts";
import { renderFleet } from "../repo/configurations.ts";
import { uncounted } from "../../domain/fleet/count-services.ts";

export type Subject = { sample: string; config: PlainMap; release: Release; notes: string[] };
/** Throws CannotTest. */
export type FindSubject = (spec: TestSpec) => Subject;

/** Renders each pair of fleet and sample once. */
export function subjectsOf(verdict: Verdict): FindSubject {
  const found = new Map<string, Subject>();
  return (spec) => {
    const key = JSON.stringify([spec.fleet, spec.sample]);
    const subject = found.get(key) ?? render(verdict, spec);
    found.set(key, subject);
    return subject;
  };
}

function named<T extends { name: string }>(all: readonly T[], name: string, key: "fleet" | "sample"): T {
  const found = all.find((it) => it.name === name);
  if (found !== undefined) return found;
  const known = all.map((it) => it.name);
  throw new CannotTest(`there is no ${key} ${name}. ${suggestion(name, known)}`, [key]);
}

function render(verdict: Verdict, spec: TestSpec): Subject {
  const fleet = named(fleets(verdict), spec.fleet ?? "", "fleet");
  const samples = spec.sample === undefined ? verdict.samples : [named(verdict.samples, spec.sample, "sample")];
  const { configurations, unrendered } = renderFleet(verdict.objects, uncounted(fleet), samples);
  const [first] = configurations;
  if (first === undefined) {
    const unmatched = `the selector of fleet ${fleet.name} does not match ${spec.sample ?? "any sample agent"}`;
    throw new CannotTest(unrendered[0]?.message ?? unmatched, ["sample"]);
  }
  if (configurations.length > 1) {
    const names = configurations.map((it) => it.sample).join(", ");
    throw new CannotTest(`fleet ${fleet.name} matches several sample agents. Set sample to one of: ${names}.`, [
      "fleet",
    ]);
  }
  const { sample, text, belongsTo } = first;
  return {
    sample,
    config: mapAt(readBack(text, "1.2")),
    release: releaseOf(fleet, named(samples, sample, "sample").agent),
    notes: belongsTo === undefined ? [] : [`a host like ${sample} would join fleet ${belongsTo}, not ${fleet.name}`],
  };
}

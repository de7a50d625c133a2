/** Waves that have the gates of two policies. */
import type { RolloutPolicy } from "../gitops/kinds.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { freezePolicy, passGates, type Gates } from "../rollout/policy.ts";
import { compareWaves, sizeWaves, type Labels, type SizedWave } from "./wave-gates.ts";

type Spec = RolloutPolicy["spec"];
type Wave = Spec["waves"][number];
type Placed = SizedWave & { written: Wave };

const place = (spec: Spec, hosts: readonly Labels[]): Placed[] =>
  sizeWaves(freezePolicy("", spec).waves, hosts).map((wave, k) => ({
    ...wave,
    written: spec.waves[k] ?? { name: wave.name, upTo: "100%", approval: "none" },
  }));

/** A wave ends wherever one of either policy does, and each gate applies after as many hosts as in its own policy. */
export function stricterWaves(old: Spec, next: Spec, hosts: readonly Labels[]): Wave[] {
  const [was, is] = [place(old, hosts), place(next, hosts)];
  if (compareWaves(is, was).length === 0) return old.waves;
  const all = [...was, ...is].filter(({ start, end }) => start < end);
  const stops = all
    .filter(({ size }) => size > 0)
    .filter((wave, at, filled) => filled.findIndex(({ end }) => end === wave.end) === at)
    .toSorted((a, b) => a.end - b.end);
  const merged = stops.map(({ written, end }, k): Wave => {
    const starting = all.filter(({ start }) => start === (stops[k - 1]?.end ?? 0));
    const ending = all.filter((wave) => wave.end === end);
    const bake = ending.toSorted((a, b) => b.bakeMs - a.bakeMs)[0]?.written.bake;
    const checks = new Map(ending.flatMap((it) => it.written.analysis ?? []).map((it) => [canonicalJson(it), it]));
    return {
      ...written,
      approval: starting.reduce<Gates>(passGates, { approval: "none", bakeMs: 0 }).approval,
      ...(bake !== undefined && { bake }),
      ...(checks.size > 0 && { analysis: withUniqueNames([...checks.values()]) }),
    };
  });
  // These waves are empty today, but their gates apply to hosts that join.
  const unused = [...was, ...is].filter(({ start, end }) => start === end).map(({ written }) => written);
  return withUniqueNames([...merged, ...unused]);
}

function withUniqueNames<T extends { name: string }>(items: readonly T[]): T[] {
  const taken = new Set<string>();
  return items.map((item) => {
    let { name } = item;
    for (let count = 2; taken.has(name); count += 1) name = `${item.name}-${count}`;
    taken.add(name);
    return { ...item, name };
  });
}

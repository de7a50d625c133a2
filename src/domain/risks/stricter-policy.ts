/** The stricter of two policies, setting by setting. `comparePolicies` decides what is weaker. */
import { durationMs } from "../gitops/duration.ts";
import type { RolloutPolicy } from "../gitops/kinds.ts";
import { gateOf } from "../gitops/kinds/data-flow.ts";
import { canonicalJson } from "../gitops/parse/plain-json.ts";
import { comparePolicies } from "./policy-gates.ts";
import { stricterWaves } from "./stricter-waves.ts";
import { stricterWindows } from "./stricter-windows.ts";
import { compareFreezes } from "./time-gates.ts";
import type { Labels } from "./wave-gates.ts";

type Spec = RolloutPolicy["spec"];
/** `gates`: the fields in Git for which `spec` has the old setting. */
export type Stricter = { spec: Spec; gates: string[] };

/** A declaration describes a change, and is meant to arrive with it. So it is no part of a policy's strictness. */
export function withoutDeclarations(spec: Spec): Spec {
  const gate = gateOf(spec);
  if (gate === undefined) return spec;
  const { expected: _expected, ...dataFlow } = gate;
  return { ...spec, dataFlow };
}

/** The result has no declarations. */
export function stricterPolicy(old: Spec, next: Spec, hosts: readonly Labels[], nowMs: number): Stricter {
  const [was, is] = [withoutDeclarations(old), withoutDeclarations(next)];
  const changes = comparePolicies({ spec: was, hosts }, { spec: is, hosts }, nowMs);
  const gates = [...new Set(changes.map(({ gate }) => gate))];
  const restore = (gate: string, spec: Spec): Partial<Spec> => {
    if (WAVE_GATES.has(gate)) return { waves: stricterWaves(was, is, hosts) };
    if (gate.startsWith("offline.")) return { offline: was.offline };
    if (gate === "freezes") return { freezes: [...(is.freezes ?? []), ...lostFreezes(was, is, nowMs)] };
    if (gate === "maintenanceWindows")
      return {
        maintenanceWindows: stricterWindows(was.maintenanceWindows, is.maintenanceWindows, nowMs),
        finishInWindow: was.finishInWindow || is.finishInWindow,
      };
    return withValueOf(was, spec, gate.split("."));
  };
  const spec = gates.reduce((sum, gate): Spec => ({ ...sum, ...restore(gate, sum) }), is);
  const waitsLonger = gates.some((gate) => gate === "healthWait" || gate.startsWith("dataFlow"));
  return { spec: waitsLonger ? withTimeFor(was, spec) : spec, gates };
}

const WAVE_GATES = new Set(["waves", "approval", "bake", "analysis"]);

function lostFreezes(was: Spec, { freezes = [] }: Spec, nowMs: number): NonNullable<Spec["freezes"]> {
  const periods = new Map(was.freezes?.map((period) => [canonicalJson(period), period]));
  return [...periods.values()].filter((period) => compareFreezes([period], freezes, nowMs).length > 0);
}

type Fields = Record<string, unknown>;

function withValueOf(source: Fields, target: Fields, [key = "", ...rest]: readonly string[]): Fields {
  const inner = (fields: Fields): Fields => (fields[key] ?? {}) as Fields;
  return { ...target, [key]: rest.length === 0 ? source[key] : withValueOf(inner(source), inner(target), rest) };
}

/** A time limit that was shortened together with a check would fail every host during the old check. */
function withTimeFor(was: Spec, { targetMaxTime, ...spec }: Spec): Spec {
  const longer = (a: string, b: string): string => (durationMs(a) > durationMs(b) ? a : b);
  return {
    ...spec,
    targetTimeout: longer(was.targetTimeout, spec.targetTimeout),
    ...(targetMaxTime !== undefined &&
      was.targetMaxTime !== undefined && { targetMaxTime: longer(was.targetMaxTime, targetMaxTime) }),
  };
}

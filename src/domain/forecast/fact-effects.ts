/** The differences in destination, tenant and credentials between two versions of a component. */
import { factsKey, type Fact, type FactKind } from "./connection-facts.ts";

export type ConfigEffect = { code: string; message: string };

const CODES: Record<FactKind, string> = {
  destination: "destination_changed",
  tenant: "tenant_changed",
  header: "header_changed",
  encoding: "encoding_changed",
  credentials: "credentials_changed",
  tls_off: "tls_disabled",
  tls_unverified: "tls_disabled",
};
const MAX_SHOWN = 3;

export function factEffects(subject: string, before: readonly Fact[], after: readonly Fact[]): ConfigEffect[] {
  const old = Map.groupBy(before, ({ label }) => label);
  const now = Map.groupBy(after, ({ label }) => label);
  return [...new Map([...before, ...after].map(({ label, kind }) => [label, kind]))].flatMap(([label, kind]) => {
    const change = changeText(kind, old.get(label) ?? [], now.get(label) ?? []);
    return change === undefined ? [] : { code: CODES[kind], message: `${subject}: ${label} ${change}` };
  });
}

function changeText(kind: FactKind, old: readonly Fact[], now: readonly Fact[]): string | undefined {
  if (factsKey(old) === factsKey(now)) return undefined;
  if (kind === "tls_off" || kind === "tls_unverified") return now.length > 0 ? "is turned off" : undefined;
  if (now.length === 0) return "is removed";
  const [from, to] = [hostsText(old), hostsText(now)];
  if (old.length === 0) return to === undefined ? "is added" : `is set to ${to}`;
  if (to === undefined || from === to) return "changes";
  return from === undefined ? `changes to ${to}` : `changes from ${from} to ${to}`;
}

/** Undefined if the facts have no address that may be shown. */
export function hostsText(facts: readonly Fact[]): string | undefined {
  const hosts = [...new Set(facts.flatMap(({ shown }) => shown ?? []))].toSorted();
  if (hosts.length === 0) return undefined;
  return (
    hosts.slice(0, MAX_SHOWN).join(", ") + (hosts.length > MAX_SHOWN ? ` and ${hosts.length - MAX_SHOWN} more` : "")
  );
}

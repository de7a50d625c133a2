/** The services that lose all or some of their data at one exporter. */
import { changeText } from "../data-flow/gate/forecasts.ts";
import { BUILT_IN_SERVICE } from "./built-in-sample.ts";
import { finding, servicesText, vanished, type Comparison, type Finding } from "./comparison.ts";
import { NO_SERVICE, type Tally } from "./tally.ts";

const itemsByService = ({ services }: Tally): Map<string, number> =>
  new Map(Array.from(services, ([name, { items }]) => [name, items]));

const tracedItems = ({ fields }: Tally): number => fields.get("field traceId")?.items ?? 0;

/** If a sampler passes only records with a trace ID, a service without any is not missing by chance. */
function withoutTraceIds({ before, after, signal, isSampled }: Comparison): string[] {
  if (!isSampled || signal !== "logs" || tracedItems(after) < after.items) return [];
  return [...before.services].flatMap(([name, own]) =>
    tracedItems(own) === 0 && !after.services.has(name) ? name : [],
  );
}

/** The names that the exporter no longer gets. */
export const goneServices = (it: Comparison): string[] => [
  ...new Set([
    ...vanished(it.after.items === 0 ? { ...it, isSampled: false } : it, itemsByService),
    ...withoutTraceIds(it),
  ]),
];

/** No name, the default of the SDKs, or what a redaction leaves. */
export const isNameless = (name: string): boolean =>
  name === NO_SERVICE || /^(?:unknown(?:_service.*)?|\W*redacted\W*|[^\p{L}\p{N}]+)$/iu.test(name);

/** The services whose items arrive without a name. */
function strippedServices(it: Comparison): string[] {
  const before = itemsByService(it.before);
  if (![...itemsByService(it.after)].some(([name, items]) => isNameless(name) && items > (before.get(name) ?? 0)))
    return [];
  const dropped = droppedServices(it);
  return goneServices(it).filter((name) => !isNameless(name) && !dropped.includes(name));
}

/** Nobody finds the data of a service that has lost its name. */
export const lostServices = (it: Comparison): string[] => [...droppedServices(it), ...strippedServices(it)];

/** A service whose items turn up under another name was renamed or merged, and is not dropped. */
function droppedServices(it: Comparison): string[] {
  const [before, after] = [itemsByService(it.before), itemsByService(it.after)];
  const gone = goneServices(it);
  const copies = Math.max(1, Math.round(it.after.items / it.before.items));
  const gained = [...after].reduce(
    (sum, [name, items]) => sum + Math.max(0, items - copies * (before.get(name) ?? 0)),
    0,
  );
  // A filter that lets more of another service pass explains no missing one.
  const isMoved = it.after.items === copies * it.before.items || [...after.keys()].some((name) => !before.has(name));
  if (isMoved && gone.reduce((sum, name) => sum + (before.get(name) ?? 0), 0) <= gained) return [];
  const lost = new Set(gone);
  for (const [name, items] of after) {
    if (before.has(name) || it.input.services.has(name)) continue;
    const distance = (old: string): number => Math.abs((before.get(old) ?? 0) - items);
    lost.delete([...lost].toSorted((a, b) => distance(a) - distance(b))[0] ?? "");
  }
  return [...lost];
}

export function serviceFindings(it: Comparison): Finding[] {
  const { signal, before, after, measured } = it;
  // The built-in sample's own services stand for a receiver, whose loss has a finding of its own.
  const isReal = (name: string): boolean =>
    name !== BUILT_IN_SERVICE && (name !== NO_SERVICE || before.services.get(name)?.receivers.size === 0);
  const lost = droppedServices(it).filter(isReal);
  const rare = it.isSampled && measured !== undefined ? droppedServices({ ...it, ...measured, isSampled: false }) : [];
  return [
    ...finding("service_lost", lost, `@ loses all its ${signal}`, `@ lose all their ${signal}`),
    ...finding(
      "service_name_lost",
      strippedServices(it).filter(isReal),
      `@ loses its name in ${signal}`,
      `@ lose their names in ${signal}`,
    ),
    ...finding(
      "service_rare",
      rare.filter((name) => !lost.includes(name) && !after.services.has(name)),
      `none of the few ${signal} of @ passes the sampler; a longer sample can tell whether that is chance`,
      `none of the few ${signal} of @ passes the sampler; a longer sample can tell whether that is chance`,
    ),
  ];
}

/** Fewer of a service's items say nothing about its share. */
const LEAST_ITEMS = 10;

/** The services that lose a part of their items, or get more. Call it only for a sample that supports shares. */
export function serviceShares({ signal, before, after }: Comparison): Finding[] {
  if (before.services.size < 2) return [];
  const changes = [...before.services].flatMap(([name, { items }]) => {
    const left = after.services.get(name)?.items ?? 0;
    return items >= LEAST_ITEMS && left > 0 ? { name, share: 1 - left / items } : [];
  });
  const lost = changes.filter(({ share }) => share >= 0.01);
  const gained = changes.flatMap(({ name, share }) => (share <= -0.01 ? { name, share: -share } : []));
  // Aggregation makes fewer points without losing a measurement.
  const [less, more] =
    signal === "metrics" ? ["fewer data points", "more data points"] : [`${signal} lost`, `${signal} added`];
  const line = (code: string, what: string, all: typeof lost, sign: number): Finding[] =>
    all.length === 0
      ? []
      : [{ code, message: `${what} by service: ${servicesText(all, (it) => changeText(sign * it))}` }];
  return [...line("service_share", less, lost, -1), ...line("service_growth", more, gained, 1)];
}

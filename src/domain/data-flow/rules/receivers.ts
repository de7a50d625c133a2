/** What a collector turns away before it accepts an item. */
import { enoughItems, FEWEST_ITEMS, MIN_ITEMS } from "../gate/baseline.ts";
import { exportersFedBy } from "../gate/flow-change.ts";
import { cutAllowance, isRetired, mayCutOff, mostDiscarded } from "../gate/flow-policy.ts";
import { volumeWindowMs } from "../gate/timing.ts";
import { ratio, sumOf, type SignalTotals } from "../ledger.ts";
import { perSecond } from "../summary.ts";
import { byShare, outright, type Gauge, type Measure } from "./rule.ts";
import type { Scene } from "./scene.ts";
import { whyCutOff } from "./sources.ts";

export function closedPorts(scene: Scene): Gauge[] {
  const { ports } = scene.ledger.offered;
  return (scene.baseline.offered?.senders ?? []).flatMap((before): Gauge | [] => {
    if (ports === undefined || !mustStayOpen(before.port, scene)) return [];
    const [why, senders] = [whyCutOff(before, ports), before.local + before.remote];
    const measured = why === undefined ? senders : why === "localhost" ? before.local : 0;
    return {
      site: { kind: "port", signal: null, id: String(before.port) },
      afterMs: scene.policy.windowMs,
      measure: () => outright(why !== undefined, { offered: senders, expected: senders, measured }),
      explain: () => ({
        details: why === "localhost" ? { because: why } : {},
        allowances: [cutAllowance(before.port)],
      }),
    };
  });
}

/** A port that no receiver can own belongs to an extension or an exporter. */
function mustStayOpen(port: number, { change, policy }: Scene): boolean {
  const listening = change.inputs.flatMap(({ before, signal, isChanged }) =>
    before === null || before.isBound === true ? [] : { entrances: [], ...before, signal, isChanged },
  );
  const known = listening.filter(({ entrances }) => entrances.some((it) => it.port === port));
  const unknown = listening.filter(({ entrances: all }) => all.length === 0 || all.some((it) => it.port === null));
  const owners = known.length > 0 ? known : unknown;
  const ids = owners.map(({ id }) => id);
  if (change.inputs.length > 0 && owners.length === 0) return false;
  if (change.isComplete === true && !owners.some((it) => it.isChanged)) return false;
  if (owners.some(({ id, signal }) => isRetired(policy, signal, exportersFedBy(change, signal, id)))) return false;
  return !mayCutOff(policy, port, ids);
}

/** Senders do not retry these statuses. */
const REJECTED =
  /^(?:4(?!08|29|99)\d\d|500|INTERNAL|INVALID_ARGUMENT|NOT_FOUND|PERMISSION_DENIED|RESOURCE_EXHAUSTED|UNAUTHENTICATED|UNIMPLEMENTED)$/;

/** A receiver's own counters leave out the requests that it rejects, for example as too large or unauthenticated. */
export function rejectedRequests({ baseline, change, policy, ledger }: Scene): Gauge[] {
  const [before, { requests = {} }] = [baseline.offered?.requests, ledger.offered];
  const listening = change.inputs.filter((it) => (it.after ?? it.before)?.isBound !== true);
  if (before === undefined || (change.isComplete === true && !listening.some((it) => it.isTouched === true))) return [];
  const sum = (counts: typeof requests): number => sumOf(Object.values(counts), (it) => it);
  return Object.entries(requests).flatMap(([status, count]): Gauge | [] => {
    if (!REJECTED.test(status)) return [];
    const usual = ratio(before[status] ?? 0, sum(before));
    // A new status at an edited receiver may be all the requests of one small sender.
    const most = usual === 0 && listening.some((it) => it.isChanged) ? 0 : mostDiscarded(policy, usual);
    return {
      site: { kind: "receiver", signal: null, id: null, status },
      least: FEWEST_ITEMS,
      measure: () => byShare(sum(requests), count, usual, most),
    };
  });
}

const refusedOf = ({ accepted, refused }: SignalTotals, usual: number, most: number): Measure =>
  byShare(accepted + refused, refused, usual, most);

export const refusals = ({ baseline, policy }: Scene): Gauge[] =>
  baseline.signals.map(({ signal, rate, refusedShare }) => ({
    site: { kind: "receiver", signal, id: null },
    least: enoughItems(rate),
    measure: ({ signals }) => refusedOf(signals[signal], refusedShare, refusedShare + policy.maxDeliveryDrop),
    // If the collector accepts as much as before, what it refuses is additional load.
    explain: ({ measure, total }) => (perSecond(measure.measured, total.ms) >= rate ? { caveat: "traffic" } : {}),
  }));

/** A small refusal that lasts can be all the items of one service, although the sender retries. */
export const lastingRefusals = ({ baseline, change, policy, ledger }: Scene): Gauge[] =>
  baseline.signals.flatMap(({ signal, refusedShare }): Gauge | [] => {
    if (change.isComplete === true && !change.outputs.some((it) => it.signal === signal && it.isTouched)) return [];
    // The comparison hosts no longer show an outage that is over, so its refusals would look like this host's own.
    const items = ledger.recent.signals[signal].refused === 0 ? { items: 0 } : {};
    const most = mostDiscarded(policy, refusedShare);
    return {
      site: { kind: "receiver", signal, id: null },
      afterMs: volumeWindowMs(policy),
      least: MIN_ITEMS,
      measure: ({ signals }) => ({ ...refusedOf(signals[signal], refusedShare, most), ...items }),
    };
  });

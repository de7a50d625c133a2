/** The hosts of a recording that share the canary's source or read its topic, found as the server finds them. */
import type { Baseline } from "../../src/domain/data-flow/gate/baseline.ts";
import type { HostFacts } from "../../src/domain/data-flow/gate/check-host.ts";
import { changeBetween, type FlowChange } from "../../src/domain/data-flow/gate/flow-change.ts";
import {
  checkNextHosts,
  touches,
  withNextBaselines,
  type Reports,
} from "../../src/domain/data-flow/gate/next-hosts.ts";
import { withSharedBaseline, withSharers, type Sharer } from "../../src/domain/data-flow/rules/shared-sources.ts";
import type { FlowSample } from "../../src/domain/data-flow/summary.ts";
import { topologyOf } from "../../src/domain/data-flow/topology.ts";
import { linksBetween, sharedReceivers, unreadAfter, type Wired } from "../../src/domain/flow-graph/links.ts";
import { structureOf, type Structure } from "../../src/domain/flow-graph/structure.ts";
import type { Recording } from "./recording.ts";
import { ReplayedHost } from "./replayed-host.ts";

type Read = (host: ReplayedHost) => FlowSample[];

const readAll: Read = ({ samples }) => samples;
const structureIn = (config: object): Structure => structureOf(JSON.stringify(config), JSON.stringify(config));
const wired = (hostName: string, config: object): Wired => ({
  hostName,
  ips: [],
  namespace: null,
  structure: structureIn(config),
});

export class LinkedHosts {
  readonly change: FlowChange;
  readonly readers: ReplayedHost[];
  readonly #peers: readonly ReplayedHost[];
  readonly #shared: string[];

  constructor(
    { before, after, next }: Pick<Recording, "before" | "after" | "next">,
    change: FlowChange,
    peers: readonly ReplayedHost[],
    phase: number,
  ) {
    const isShared = change.inputs.some((it) => it.before?.isShared);
    this.#shared = isShared ? sharedReceivers([before, after].map(structureIn), structureIn(before)) : [];
    this.#peers = isShared ? peers : [];
    this.readers = next?.hosts.map((it) => new ReplayedHost(it, phase)) ?? [];
    this.change = change;
    if (next === undefined) return;
    for (const host of this.readers) host.advance(0);
    const links = linksBetween(wired("writer", after), wired("reader", next.config)).filter((it) =>
      touches(change, it),
    );
    const running = changeBetween(topologyOf(next.config), topologyOf(next.config), true);
    const unread = unreadAfter(structureIn(before), structureIn(after), [structureIn(next.config)]);
    this.change = { ...change, unread, next: this.readers.map((_, at) => ({ host: String(at), links, running })) };
  }

  addBaselines(baseline: Baseline, own: readonly FlowSample[]): Baseline {
    return withNextBaselines(
      withSharedBaseline(baseline, own, this.#sharers(readAll)),
      this.change,
      this.#reports(readAll),
      0,
    );
  }

  addReports(facts: HostFacts, read: Read): HostFacts {
    return {
      ...facts,
      samples: withSharers(facts.samples, this.#sharers(read)),
      check: checkNextHosts(facts, this.#reports(read)),
    };
  }

  #sharers(read: Read): Sharer[] {
    return this.#peers.map((it) => ({ receivers: this.#shared, samples: read(it) }));
  }

  #reports(read: Read): Reports {
    return new Map(this.readers.map((it, at) => [String(at), read(it)]));
  }
}

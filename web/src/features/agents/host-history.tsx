/** A host's update attempts, and the connection events of both its agents. */
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { labelOf } from "../../format/labels.ts";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Read } from "../../ui/read.tsx";
import { At, Since } from "../../ui/time.tsx";
import { Commit } from "../git/commit.tsx";
import { nameOf } from "../rollouts/rollout-name.ts";
import { PhaseBadge } from "../targets/phase-badge.tsx";
import { targetPath } from "../targets/targets.ts";
import { KIND_LABELS } from "./host-text.ts";
import type { Host } from "./host.ts";
import { readAttempts, type AgentAttempts } from "./reads-hosts.ts";
import type { AgentDetail } from "../../api/api-types.ts";
import css from "./host.module.css";

type Attempt = AgentAttempts["items"][number];

export function HostHistory({ host: { collector, updater } }: { host: Host }) {
  const events = [collector, updater]
    .flatMap((agent) => agent?.connections.map((event) => ({ ...event, kind: agent.kind })) ?? [])
    .toSorted((a, b) => b.at.localeCompare(a.at));
  return (
    <Card id="attempts" title="History">
      {collector?.kind === "collector" && <Attempts uid={collector.uid} />}
      <div id="connections">
        {events.length === 0 ? (
          <p className="muted">No connection events recorded.</p>
        ) : (
          <Limited
            caption="Connection events"
            columns={EVENTS}
            rows={events}
            keyOf={(it) => `${it.at} ${it.kind} ${it.event}`}
          />
        )}
      </div>
    </Card>
  );
}

/** The API returns no more attempts than this. */
const MAX_ATTEMPTS = 200;

function Attempts({ uid }: { uid: string }) {
  const query = useQuery(readAttempts(uid));
  return (
    <Read query={query} what="attempts">
      {({ items }) =>
        items.length === 0 ? (
          <p className="muted">No rollout has included this host yet.</p>
        ) : (
          <Limited
            caption={items.length < MAX_ATTEMPTS ? "Updates" : `Last ${MAX_ATTEMPTS} updates`}
            columns={attemptColumns(uid)}
            rows={items}
            keyOf={(it) => `${it.fleet}/${it.n} ${it.attempt} ${it.direction}`}
          />
        )
      }
    </Read>
  );
}

const FIRST_ROWS = 5;

function Limited<T>({ rows, ...table }: Parameters<typeof DataTable<T>>[0]) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <div>
      <h3 className={css.heading}>{table.caption}</h3>
      <DataTable {...table} rows={isExpanded ? rows : rows.slice(0, FIRST_ROWS)} />
      {rows.length > FIRST_ROWS && (
        <button type="button" className="quiet" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? "Show fewer" : `Show ${rows.length - FIRST_ROWS} more`}
        </button>
      )}
    </div>
  );
}

function changeOf({ fromVersion, toVersion, changesConfig, direction }: Attempt): string {
  if (toVersion === null) return "Configuration";
  const versions = [fromVersion ?? "Unknown", toVersion];
  return (
    (direction === "back" ? versions.toReversed() : versions).join(" → ") + (changesConfig ? " and configuration" : "")
  );
}

const attemptColumns = (uid: string): readonly Column<Attempt>[] => [
  { title: "Rollout", cell: (it) => <Link to={targetPath(it, uid)}>{nameOf(it)}</Link> },
  { title: "Change", cell: changeOf },
  { title: "Phase", cell: ({ phase, direction }) => <PhaseBadge phase={phase} direction={direction} /> },
  { title: "Since", cell: (it) => <Since at={it.finishedAt ?? it.since} /> },
  { title: "Commit", cell: ({ commit }) => <Commit commit={commit} /> },
  { title: "Wave", cell: ({ wave }) => (wave === null ? null : wave + 1), right: true },
  { title: "Attempt", cell: ({ attempt }) => attempt, right: true },
];

const EVENTS: readonly Column<AgentDetail["connections"][number] & Pick<AgentDetail, "kind">>[] = [
  { title: "Time", cell: ({ at }) => <At at={at} /> },
  { title: "Agent", cell: ({ kind }) => KIND_LABELS[kind] },
  { title: "Event", cell: ({ event }) => labelOf(event) },
  { title: "Detail", cell: ({ detail }) => (detail === "" ? null : <span className="break">{detail}</span>) },
];

/** The services of a fleet with their rates, and those of a rollout before and after its change. */
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { Rollout } from "../../api/api-types.ts";
import { number, plural } from "../../format/counts.ts";
import { perSecond, SIGNAL_ITEMS } from "../../format/rates.ts";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Read } from "../../ui/read.tsx";
import { Badge } from "../../ui/status.tsx";
import { readFleetRates } from "./flow-queries.ts";

const SHOWN_AT_FIRST = 10;
const TONES: Partial<Record<string, string>> = {
  silent: "error",
  unnamed: "error",
  fell: "error",
  accepted: "warning",
  delivered: "ok",
};

/** A service that still sends, but far less, is not shown as healthy. */
const toneOf = ({ state, before, after }: { state: string; before: number | null; after: number | null }): string =>
  state === "delivered" && after !== null && after < 0.5 * (before ?? 0) ? "warning" : (TONES[state] ?? "none");

const rate = (value: number | null): string | null => (value === null ? null : perSecond(value));

type Row = { name: string | null; signal?: string };

function Rows<T extends Row>({ items, total, columns }: { items: readonly T[]; total: number; columns: Column<T>[] }) {
  const [isOpen, setIsOpen] = useState(false);
  const rows = isOpen ? items : items.slice(0, SHOWN_AT_FIRST);
  const cell = ({ name }: T) =>
    name === null ? <span className="muted">Other data</span> : <bdi className="break">{name}</bdi>;
  if (items.length === 0) return <p>No service was counted.</p>;
  return (
    <>
      <DataTable
        caption="Services"
        rows={rows}
        keyOf={(it) => JSON.stringify([it.signal, it.name])}
        columns={[{ title: "Service", cell }, ...columns]}
      />
      {rows.length < items.length && (
        <p>
          <button type="button" onClick={() => setIsOpen(true)}>
            Show {number(items.length - rows.length)} more
          </button>
        </p>
      )}
      {isOpen && total > items.length && <p className="muted">Not shown: {plural(total - items.length, "row")}.</p>}
    </>
  );
}

export function FleetServices({ name }: { name: string }) {
  const query = useQuery(readFleetRates(name));
  if (query.data?.services === undefined) return null;
  const { services, hosts } = query.data;
  const signals = (["traces", "metrics", "logs"] as const).map((signal) => ({
    title: SIGNAL_ITEMS[signal],
    right: true,
    cell: (it: (typeof services.items)[number]) => rate(it[signal] || null),
  }));
  const aside = (
    <span className="muted">
      Last minute, on {number(services.hosts)} of {plural(hosts.total, "host")}
    </span>
  );
  return (
    <Card id="services" title="Services" aside={aside}>
      <Read query={query} what="services">
        {() => (
          <Rows {...services} columns={[...signals, { title: "Hosts", right: true, cell: (it) => number(it.hosts) }]} />
        )}
      </Read>
    </Card>
  );
}

export const RolloutServices = ({ services }: { services: Rollout["services"] }) =>
  services !== undefined &&
  services.total > 0 && (
    <Card
      id="services"
      title="Services"
      aside={<span className="muted">On {plural(services.hosts, "changed host")}</span>}
    >
      <Rows
        {...services}
        columns={[
          { title: "Data", cell: (it) => SIGNAL_ITEMS[it.signal] },
          { title: "Before", right: true, cell: (it) => rate(it.before) },
          { title: "After", right: true, cell: (it) => rate(it.after) },
          { title: "Hosts", right: true, cell: (it) => number(it.hosts) },
          { title: "Result", cell: (it) => <Badge state={toneOf(it)} label={it.label} /> },
        ]}
      />
    </Card>
  );

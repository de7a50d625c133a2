/** All rollouts, newest first. The filters are in the URL. */
import { useInfiniteQuery } from "@tanstack/react-query";
import { Link, useSearchParams } from "react-router";
import type { RolloutSummary } from "../../api/api-types.ts";
import { Card } from "../../ui/card.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Empty } from "../../ui/empty.tsx";
import { SearchField } from "../../ui/fields/search-field.tsx";
import { useSetFilter } from "../../ui/fields/set-filter.ts";
import { PageHead } from "../../ui/page-head.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { ShowMore } from "../../ui/show-more.tsx";
import { Badge } from "../../ui/status.tsx";
import { At, Since } from "../../ui/time.tsx";
import { Commit } from "../git/commit.tsx";
import { nameOf, pathOf } from "./rollout-name.ts";
import { readRolloutList, type ListFilter } from "./reads-rollout.ts";
import { RolloutProgress } from "./rollout-progress.tsx";
import { displayState, reasonText, waveText } from "./rollout-text.ts";
import list from "../../ui/styles/list.module.css";
import css from "./rollout.module.css";

function State({ rollout }: { rollout: RolloutSummary }) {
  const shown = displayState(rollout);
  const reason = shown.label === "Idle" ? "" : reasonText(rollout) || (waveText(rollout) ?? "");
  return (
    <>
      <Badge {...shown} />
      {reason !== "" && <p className={css.why}>{reason}</p>}
    </>
  );
}

const COLUMNS: readonly Column<RolloutSummary>[] = [
  {
    title: "Rollout",
    cell: (it) => (
      <Link to={pathOf(it)}>
        <strong>{nameOf(it)}</strong>
      </Link>
    ),
  },
  { title: "Commit", cell: (it) => (it.kind === "change" ? <Commit commit={it.commit} /> : null) },
  { title: "Desired version", cell: (it) => (it.kind === "change" ? it.version : null) },
  { title: "State", cell: (it) => <State rollout={it} /> },
  { title: "Progress", cell: (it) => <RolloutProgress rollout={it} /> },
  {
    title: "Created",
    cell: (it) => (
      <>
        <Since at={it.createdAt} />
        {it.finishedAt !== null && (
          <div className="muted">
            Ended <At at={it.finishedAt} seconds={false} />
          </div>
        )}
      </>
    ),
  },
];

const VIEWS = {
  all: { label: "All rollouts", kind: "", states: [] },
  active: {
    label: "Active",
    kind: "",
    states: ["preparing", "waiting_window", "waiting_approval", "running", "baking", "paused", "rolling_back"],
  },
  waiting: { label: "Paused or waiting for approval", kind: "", states: ["waiting_approval", "paused"] },
  ended: { label: "Ended", kind: "", states: ["succeeded", "failed", "aborted", "rolled_back", "superseded"] },
  changes: { label: "Without catch-ups", kind: "change", states: [] },
} as const satisfies Record<string, Omit<ListFilter, "fleet"> & { label: string }>;
const isView = (name: string): name is keyof typeof VIEWS => Object.hasOwn(VIEWS, name);

export function Rollouts() {
  const [params, setParams] = useSearchParams();
  const fleet = params.get("fleet") ?? "";
  const show = params.get("show") ?? "";
  const view = isView(show) ? show : "all";
  // The server rejects an invalid fleet name, and a partly typed name can be invalid.
  const isFleetName = /^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)?$/.test(fleet);
  const query = useInfiniteQuery({ ...readRolloutList({ ...VIEWS[view], fleet }), enabled: isFleetName });
  const set = useSetFilter();
  const empty = <NoRollouts isFiltered={fleet !== "" || view !== "all"} onClear={() => setParams({})} />;
  return (
    <>
      <PageHead name="Rollouts">
        {query.isPlaceholderData && isFleetName ? <span className="muted">Loading…</span> : <AsOf query={query} />}
      </PageHead>
      <Card id="list" title={<span className="visually-hidden">List</span>} flush>
        <div className={list.filters}>
          <SearchField label="Fleet" value={fleet} set={(value) => set("fleet", value.trim(), true)} />
          <label>
            Show
            <select
              value={view}
              onChange={({ target }) => set("show", target.value === "all" ? "" : target.value, false)}
            >
              {Object.entries(VIEWS).map(([name, { label }]) => (
                <option key={name} value={name}>
                  {label}
                </option>
              ))}
            </select>
          </label>
        </div>
        {isFleetName ? (
          <Read query={query} what="rollouts">
            {({ pages }) => {
              const rows = pages.flatMap(({ items }) => items);
              return rows.length === 0 ? (
                empty
              ) : (
                <DataTable caption="Rollouts" columns={COLUMNS} rows={rows} keyOf={pathOf} />
              );
            }}
          </Read>
        ) : (
          empty
        )}
        <p className={list.more}>{isFleetName && query.hasNextPage && <ShowMore query={query} label="Show older" />}</p>
      </Card>
    </>
  );
}

const NoRollouts = ({ isFiltered, onClear }: { isFiltered: boolean; onClear: () => void }) =>
  isFiltered ? (
    <Empty
      title="No rollout matches"
      action={
        <button type="button" onClick={onClear}>
          Clear filters
        </button>
      }
    >
      The fleet filter needs a full name.
    </Empty>
  ) : (
    <Empty title="No rollouts yet">A commit that changes a fleet's version or configuration starts one.</Empty>
  );

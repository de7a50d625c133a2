/** The distinct configuration changes of a rollout, and the hosts that none of them covers. */
import { useMemo, useState } from "react";
import { Link } from "react-router";
import type { RolloutChanges } from "../../../../src/domain/api-schemas/rollout-pages.ts";
import { number, plural } from "../../format/counts.ts";
import { diffRows } from "../../format/diff-lines.ts";
import { DiffView } from "../../ui/diff-view.tsx";
import { hostPath } from "../agents/host-path.ts";
import css from "./changes.module.css";

type Configuration = RolloutChanges["configuration"];
type Group = Configuration["groups"][number];

export function ConfigGroups({ configuration, linkHosts }: { configuration: Configuration; linkHosts: boolean }) {
  const { hosts, groups, other, pending, unavailable } = configuration;
  return (
    <>
      {pending > 0 && (
        <p className={css.gap} data-tone="run" role="status">
          Comparing configurations: {number(pending)} of {plural(hosts, "host")} left. More changes may appear.
        </p>
      )}
      {unavailable > 0 && (
        <p className={css.gap} data-tone="wait">
          Not compared: {plural(unavailable, "host")}. The configurations are too large, too many or no longer stored.
        </p>
      )}
      {other > 0 && (
        <p className={css.gap} data-tone="wait">
          Not shown: other changes on {plural(other, "host")}.
        </p>
      )}
      {groups.map((group, at) => (
        <ChangeGroup
          key={group.examples[0]?.host}
          group={group}
          title={groups.length === 1 ? "Configuration diff" : `Diff ${at + 1} of ${groups.length}`}
          startsOpen={at === 0}
          linkHosts={linkHosts}
        />
      ))}
    </>
  );
}

type GroupProps = { group: Group; title: string; startsOpen: boolean; linkHosts: boolean };

function ChangeGroup({ group, title, startsOpen, linkHosts }: GroupProps) {
  // A closed diff is not rendered: there may be 20, with thousands of lines each.
  const [isOpen, setIsOpen] = useState(startsOpen);
  const { hosts, examples, added, removed, firstConfiguration } = group;
  const shownFor = examples[0] === undefined ? "" : nameOf(examples[0]);
  return (
    <details className={css.group} open={isOpen} onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
      <summary>
        <strong>{title}</strong> · {plural(hosts, "host")}
        {firstConfiguration && " · first configuration"}
        <span className={css.lines} hidden={isOpen && !group.truncated}>
          {added > 0 && <span data-tone="ok"> +{number(added)}</span>}
          {removed > 0 && <span data-tone="fail"> −{number(removed)}</span>}
        </span>
      </summary>
      {isOpen && (
        <>
          <p className={css.hosts}>
            {examples.map((example, at) => (
              <span key={example.host}>
                {at > 0 && ", "}
                {linkHosts ? <Link to={hostPath(example.host)}>{nameOf(example)}</Link> : nameOf(example)}
              </span>
            ))}
            {hosts > examples.length && ` and ${number(hosts - examples.length)} more`}
            {hosts > 1 && `. Shown for ${shownFor}`}
            {group.varies && "; host names, UIDs or masked values differ on the others"}
          </p>
          {group.truncated && (
            <p className={css.gap} data-tone="wait">
              This diff is too long and is shown only in part.
            </p>
          )}
          <Diff diff={group.diff} from={firstConfiguration ? "none" : "before"} />
        </>
      )}
    </details>
  );
}

/** Up to this many rows, a diff has no scroll area that could hide a changed line. */
const ALWAYS_VISIBLE_ROWS = 40;

function Diff({ diff, from }: { diff: string; from: string }) {
  const [isExpanded, setIsExpanded] = useState(false);
  const rows = useMemo(() => diffRows(diff), [diff]);
  const isLong = rows.length > ALWAYS_VISIBLE_ROWS;
  const lines = rows.filter(({ kind }) => kind !== "gap").length;
  return (
    <div className={css.diff} data-clipped={isLong && !isExpanded}>
      <DiffView diff={diff} from={from} to="after" />
      {isLong && (
        <button type="button" aria-expanded={isExpanded} onClick={() => setIsExpanded(!isExpanded)}>
          {isExpanded ? "Show fewer lines" : `Show all ${plural(lines, "line")}`}
        </button>
      )}
    </div>
  );
}

const nameOf = ({ host, hostName }: Group["examples"][number]): string => (hostName === "" ? host : hostName);

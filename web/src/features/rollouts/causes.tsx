/** Hosts that were not updated, grouped by cause with the largest group first. */
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import type { CauseGroup, FailureGroup, Failures, Rollout } from "../../api/api-types.ts";
import { isFinal, number, plural } from "../../format/counts.ts";
import { labelOf } from "../../format/labels.ts";
import { Card } from "../../ui/card.tsx";
import { Copy } from "../../ui/copy.tsx";
import { Read } from "../../ui/read.tsx";
import { Since } from "../../ui/time.tsx";
import { readFailures } from "../targets/reads-targets.ts";
import css from "./causes.module.css";

export function FailuresCard({ rollout }: { rollout: Rollout }) {
  const query = useQuery(readFailures(rollout.fleet, rollout.n));
  const { failures, counted, allowed } = rollout;
  const aside = (
    <span>
      <Link to={{ search: "?failure=true", hash: "#targets" }}>{plural(failures, "failure")}</Link>
      {allowed !== null && rollout.ending === null && !isFinal(rollout) && (
        <span className="muted">
          {counted !== failures &&
            `, ${counted === 0 ? "none" : number(counted)} counted since the last resume or retry`}
          , rollout threshold {allowed === 0 ? "allows none" : `allows ${number(allowed)}`}
        </span>
      )}
    </span>
  );
  return (
    <Card id="failures" title="Failures" aside={aside} flush>
      <Read query={query} what="failures">
        {(it) => <FailureGroups failures={it} waves={rollout.waves} />}
      </Read>
    </Card>
  );
}

const FailureGroups = ({ failures: { groups, rest }, waves }: { failures: Failures; waves: Rollout["waves"] }) => (
  <ul className={css.groups}>
    {groups.map((group, index) => (
      <Group
        key={group.key}
        tone="fail"
        cause={group.class ?? group.code ?? "unknown"}
        summary={group.message}
        count={plural(group.count, "host")}
        isOpen={index === 0}
      >
        <p className={css.error}>{group.example === "" ? "The host reported no message." : group.example}</p>
        <p className="muted">
          {whereText(group, waves)} Last failure: <Since at={group.last} />
        </p>
        <Advice text={group.todo} />
        <Hosts hosts={group.sample} count={group.count} />
        <p className={css.links}>
          <HostsLink group={group.key} count={group.count} />
          <Copy
            what={group.count > group.sample.length ? `the first ${group.sample.length} names` : "names"}
            text={group.sample.map(nameOfHost).join("\n")}
          />
          <Copy what="error" text={group.example} />
        </p>
      </Group>
    ))}
    {rest !== null && (
      <li className={css.rest}>
        {plural(rest.count, "more host")} in {plural(rest.groups, "smaller group")}.{" "}
        <HostsLink group="rest" count={rest.count} />
      </li>
    )}
  </ul>
);

function whereText({ steps, waves, rolledBack, regressed }: FailureGroup, all: Rollout["waves"]): string {
  return [
    waves.length > 0 && `Wave: ${waves.map((k) => all[k]?.name ?? k + 1).join(", ")}.`,
    steps.length > 0 && `Step: ${steps.map((step) => labelOf(step).toLowerCase()).join(", ")}.`,
    rolledBack > 0 && `${plural(rolledBack, "host")} reverted.`,
    regressed > 0 && `${plural(regressed, "host")} became unhealthy after the update.`,
  ]
    .filter((text) => text !== false)
    .join(" ");
}

const KINDS: Record<CauseGroup["kind"], string> = {
  failed: " failed",
  way_back_refused: " not rolled back",
  cannot_be_offered: " cannot be updated",
  takes_no_part: "",
};

/** Hosts that did not fail, but were left as they are. */
export function SkippedCard({ rollout }: { rollout: Rollout }) {
  const groups = rollout.groups.filter(({ kind }) => kind !== "failed");
  if (groups.length === 0) return null;
  return (
    <Card id="left" title="Skipped hosts" flush>
      <ul className={css.groups}>
        {groups.map(({ kind, cause, says, count, todo, hosts }) => (
          <Group
            key={`${kind} ${cause} ${hosts[0] ?? ""}`}
            tone={kind === "way_back_refused" ? "fail" : "idle"}
            cause={kind === "takes_no_part" ? "left_out" : cause}
            summary={says}
            count={`${plural(count, "host")}${KINDS[kind]}`}
            isOpen={kind === "way_back_refused"}
          >
            <p className="break">{says}</p>
            <Advice text={todo} />
            <Hosts hosts={hosts.map((host) => ({ id: host, host }))} count={count} />
          </Group>
        ))}
      </ul>
    </Card>
  );
}

type GroupProps = { tone: string; cause: string; summary: string; count: string; isOpen: boolean; children: ReactNode };

const Group = ({ tone, cause, summary, count, isOpen, children }: GroupProps) => (
  <li>
    <details open={isOpen} className={css.group} data-tone={tone}>
      <summary>
        <span className={css.cause}>{labelOf(cause)}</span> <span className={css.summary}>{summary}</span>{" "}
        <span className={css.count}>{count}</span>
      </summary>
      <div className={css.body}>{children}</div>
    </details>
  </li>
);

const Advice = ({ text }: { text: string | null }) =>
  text !== null && (
    <p className="break">
      <strong>What to do:</strong> {text}
    </p>
  );

const HostsLink = ({ group, count }: { group: string; count: number }) => (
  <Link to={{ search: `?group=${encodeURIComponent(group)}`, hash: "#targets" }}>Show {plural(count, "host")}</Link>
);

type Host = { id: string; host: string };
const nameOfHost = ({ id, host }: Host): string => (host === "" ? id : host);

const Hosts = ({ hosts, count }: { hosts: readonly Host[]; count: number }) => (
  <p className={css.hosts}>
    {hosts.map((it) => (
      <Link key={it.id} to={`targets/${encodeURIComponent(it.id)}`}>
        {nameOfHost(it)}
      </Link>
    ))}
    {count > hosts.length && <span className="muted">and {number(count - hosts.length)} more</span>}
  </p>
);

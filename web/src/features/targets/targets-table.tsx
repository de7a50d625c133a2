/** The table of a rollout's hosts. Details are loaded only for the rows on screen. */
import { useQuery } from "@tanstack/react-query";
import { useCallback, useEffect, useMemo, useState } from "react";
import { Link } from "react-router";
import type { Rollout, Target } from "../../api/api-types.ts";
import { useNarrow } from "../../app/media.ts";
import { labelOf, capitalize } from "../../format/labels.ts";
import { At, Until } from "../../ui/time.tsx";
import { nameOf } from "../rollouts/rollout-name.ts";
import { PhaseBadge } from "./phase-badge.tsx";
import { readShown } from "./reads-targets.ts";
import { ServerText } from "./server-text.tsx";
import { cutMiddle, nameOfRow, targetPath, waitsWithRollout, withCause, type Row } from "./targets.ts";
import { VirtualTable, type VirtualColumn } from "./virtual-table.tsx";

type Props = { rollout: Pick<Rollout, "fleet" | "n" | "kind" | "next">; rows: readonly Row[] };

export function TargetsTable({ rollout, rows }: Props) {
  const maxName = useNarrow() ? 22 : 24;
  const { targetOf, onRange } = useDetails({ rollout, rows });
  // The top of the page says why the whole rollout waits. A row explains only what is specific to its host.
  const detailsOf = (row: Row): Target | undefined => {
    const target = targetOf(row);
    return target !== undefined && waitsWithRollout(target, rollout) ? undefined : target;
  };
  const linkOf = ({ id }: Row): string => targetPath(rollout, id);
  const columns: VirtualColumn<Row>[] = [
    {
      title: "Host",
      width: "21%",
      area: "name",
      cell: (row) => (
        <Link to={linkOf(row)} title={nameOfRow(row)} tabIndex={-1} className="mono">
          {cutMiddle(nameOfRow(row), maxName)}
        </Link>
      ),
    },
    { title: "Wave", width: 52, cell: ({ wave }) => (wave === null ? "–" : wave + 1) },
    {
      title: "Phase",
      width: 184,
      area: "state",
      cell: ({ phase, direction, offline }) => (
        <>
          <PhaseBadge phase={phase} direction={direction} /> {offline && <span className="muted">Offline</span>}
        </>
      ),
    },
    {
      title: "Since",
      width: 104,
      area: "aside",
      cell: ({ sinceMs }) => <At at={new Date(sinceMs).toISOString()} seconds={false} />,
    },
    { title: "Detail", wraps: true, area: "detail", cell: (row) => <Detail row={row} target={detailsOf(row)} /> },
    { title: "Next", wraps: true, width: "17%", cell: (row) => <Next target={detailsOf(row)} /> },
  ];
  const caption = `Hosts of ${nameOf(rollout)}`;
  return (
    <VirtualTable
      caption={caption}
      columns={columns}
      rows={rows}
      keyOf={({ id }) => id}
      linkOf={linkOf}
      onRange={onRange}
    />
  );
}

const SCROLL_PAUSE_MS = 150;
const MAX_DETAILS = 200;

/** Loads the details of the visible rows when scrolling pauses. */
function useDetails({ rollout: { fleet, n }, rows }: Props) {
  const [visible, setVisible] = useState("");
  const [settled, setSettled] = useState("");
  const onRange = useCallback(
    (start: number, end: number) =>
      setVisible(
        rows
          .slice(start, Math.min(end, start + MAX_DETAILS))
          .map(({ id }) => id)
          .join(","),
      ),
    [rows],
  );
  useEffect(() => {
    const timer = setTimeout(() => setSettled(visible), SCROLL_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [visible]);
  const { data } = useQuery(readShown(fleet, n, settled === "" ? [] : settled.split(",")));
  const targets = useMemo(() => new Map((data?.items ?? []).map((target) => [target.host, target])), [data]);
  // The two responses can differ in age. Details of another phase would contradict the row.
  const targetOf = ({ id, phase }: Row): Target | undefined =>
    targets.get(id)?.phase === phase ? targets.get(id) : undefined;
  return { targetOf, onRange };
}

function Detail({ row, target }: { row: Row; target: Target | undefined }) {
  const attempt = target?.attempts.at(-1);
  if (target === undefined || attempt === undefined)
    return row.failureClass === null ? null : labelOf(row.failureClass);
  const isPlainSuccess =
    row.phase === "succeeded" &&
    !row.failure &&
    target.todo === null &&
    (target.dataFlow?.state ?? "passed") === "passed" &&
    !target.dataFlow?.says;
  if (isPlainSuccess) return null;
  const text =
    attempt.error === "" ? capitalize(target.why) : withCause(attempt.failureClass ?? attempt.code, attempt.error);
  return <span title={text}>{text}</span>;
}

function Next({ target }: { target: Target | undefined }) {
  if (target === undefined) return null;
  const { next, todo } = target;
  const text = next?.what ?? todo;
  if (text === null) return null;
  return (
    <span title={text}>
      <ServerText text={text} /> {next?.at != null && <Until at={next.at} />}
    </span>
  );
}

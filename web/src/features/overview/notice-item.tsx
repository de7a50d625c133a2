/** One notice, with the fleets and hosts that it affects. */
import { Link } from "react-router";
import { sendChange } from "../../api/api.ts";
import { plural } from "../../format/counts.ts";
import { quoted, textOf, type Action } from "../../ui/action-dialog.tsx";
import { ActionButton } from "../../ui/actions.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since, Until } from "../../ui/time.tsx";
import { releasePath } from "../artifacts/paths.ts";
import { fleetPath } from "../fleets/fleet-links.ts";
import css from "./notices-page.module.css";
import type { Notice } from "./reads-notices.ts";

export const KIND_LABELS: Record<Notice["kind"], string> = {
  release_available: "New release",
  release_revoked: "Revoked release",
  release_too_old: "Unsigned release",
  certificate_expiring: "Expiring certificate",
  token_expiring: "Expiring token",
};

export function NoticeItem({ notice }: { notice: Notice }) {
  const { kind, state, distribution, version, expiresAt, acknowledged } = notice;
  return (
    <li className={css.notice}>
      <div className={css.text}>
        <div className={css.line}>
          <h3>{KIND_LABELS[kind]}</h3>
          <Badge state={state} />
          <span className="muted small">
            <Since at={notice.at} />
          </span>
        </div>
        <p>{notice.text}</p>
        <ul className={css.line}>
          {distribution !== null && version !== null && (
            <li>
              <Link to={releasePath({ distribution, version })}>View release</Link>
            </li>
          )}
          {expiresAt !== null && (
            <li>
              Expiry: <Until at={expiresAt} />
            </li>
          )}
          <Affected notice={notice} />
        </ul>
        {notice.settled !== null && <p className="muted">Resolved: {notice.settled}</p>}
        {notice.supersededBy !== null && <p className="muted">Replaced by notice {notice.supersededBy}.</p>}
        {acknowledged !== null && (
          <p className="muted">
            Acknowledged by {acknowledged.by}, <Since at={acknowledged.at} />
            {acknowledged.comment !== null && `: ${acknowledged.comment}`}
          </p>
        )}
      </div>
      {state === "open" && <ActionButton action={acknowledge(notice)} bare />}
    </li>
  );
}

const Affected = ({ notice: { fleets, hosts } }: { notice: Notice }) => (
  <>
    {fleets.map(({ fleet, version }) => (
      <li key={fleet}>
        <Link to={fleetPath(fleet)}>{fleet}</Link> <span className="muted">(desired: {version})</span>
      </li>
    ))}
    {hosts.map(({ fleet, hosts: count }) => (
      <li key={fleet ?? ""}>
        {plural(count, "host")} in {fleet === null ? "no fleet" : <Link to={fleetPath(fleet)}>{fleet}</Link>}
      </li>
    ))}
  </>
);

const MAX_COMMENT_CHARS = 1_000;
const acknowledge = ({ id, text }: Notice): Action => ({
  name: `acknowledge-${id}`,
  verb: "Acknowledge",
  title: `Acknowledge notice ${id}`,
  effect: text,
  undoHint: "The notice moves to the acknowledged list for all users, and cannot be reopened.",
  call: "POST /notices/{id}/acknowledge",
  reason: "none",
  fields: (
    <label>
      <span>
        Comment <span className="muted">(optional)</span>
      </span>
      <textarea name="comment" rows={3} maxLength={MAX_COMMENT_CHARS} aria-describedby="action-answer" />
    </label>
  ),
  command: (form) => {
    const comment = textOf(form, "comment");
    return `myrctl notices ack ${id}${comment === "" ? "" : ` --comment ${quoted(comment)}`}`;
  },
  send: async (form, key) => {
    const comment = textOf(form, "comment");
    const body = comment === "" ? {} : { comment };
    const { changed } = await sendChange<{ changed: boolean }>("POST", `/notices/${id}/acknowledge`, body, key);
    return changed ? "Acknowledged" : "Already acknowledged";
  },
});

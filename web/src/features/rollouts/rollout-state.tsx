/** The first thing on the page: the rollout's state, the reason, what happens next, and its progress. */
import { Link } from "react-router";
import type { Rollout } from "../../api/api-types.ts";
import { isFinal } from "../../format/counts.ts";
import { statusOf } from "../../format/status.ts";
import { Fact, Facts } from "../../ui/facts.tsx";
import { Badge } from "../../ui/status.tsx";
import { Since, Until } from "../../ui/time.tsx";
import { fleetPath } from "../fleets/fleet-links.ts";
import { ControlResults } from "./controls/control-results.tsx";
import { Delivery } from "./evidence/delivery.tsx";
import { ProgressBar } from "./rollout-progress.tsx";
import { displayState, HOLD_LABELS, noRollbackText, reasonText, waveText } from "./rollout-text.ts";
import css from "./rollout.module.css";
import { UnresolvedFact } from "../agents/unresolved-fact.tsx";
import { QueueLoss } from "../flow/queue-loss.tsx";
import { ServerText } from "../targets/server-text.tsx";

export function RolloutState({ rollout }: { rollout: Rollout }) {
  const shown = displayState(rollout);
  const wave = waveText(rollout);
  const reason = reasonText(rollout);
  const since = isFinal(rollout) ? rollout.finishedAt : rollout.since;
  return (
    <section
      aria-label="State"
      className={css.state}
      data-tone={rollout.delivery?.verdict === "losing" ? "fail" : statusOf(shown.state).tone}
    >
      <div className={css.line}>
        <Badge {...shown} />
        {wave !== null && <strong className="break">{wave}</strong>}
        {since !== null && shown.label !== "Idle" && (
          <span className="muted">
            {isFinal(rollout) ? "ended" : "since"} <Since at={since} />
          </span>
        )}
      </div>
      {reason !== "" && <p className={css.reason}>{reason}</p>}
      <QueueLoss loss={rollout.queueLoss} />
      {rollout.total > 0 && <ProgressBar label="All hosts" of={rollout} legend linksToHosts />}
      <Facts>
        {rollout.delivery !== undefined && (
          <Fact term="Delivery">
            <Delivery rollout={rollout} delivery={rollout.delivery} />
          </Fact>
        )}
        {rollout.services !== undefined && (
          <Fact term="Services">
            <p className="break">{rollout.services.message}</p>
          </Fact>
        )}
        {rollout.warnings?.map((text) => (
          <Fact key={text} term="Warning">
            <ServerText text={text} />
          </Fact>
        ))}
        <Next rollout={rollout} />
        {rollout.todo !== undefined && (
          <Fact term="What to do">
            <ServerText text={rollout.todo} />
          </Fact>
        )}
        <Stops rollout={rollout} />
        <Waits rollout={rollout} />
        <UnresolvedFact references={rollout.unresolvedReferences} />
        <NoRollback rollout={rollout} />
      </Facts>
      <ControlResults fleet={rollout.fleet} n={rollout.n} />
    </section>
  );
}

type Props = { rollout: Rollout };

const Next = ({ rollout: { next } }: Props) =>
  next !== null && (
    <Fact term="Next">
      <p className={css.sentence}>
        {next.what}
        {next.at !== null && (
          <>
            , <Until at={next.at} />
          </>
        )}
      </p>
    </Fact>
  );

type Entry = NonNullable<Rollout["endedBy"]>;
type Hold = NonNullable<Rollout["holds"]["operator"]>;

/** Who set a hold or ended the rollout, when and why. Omits the reason if `rollout.reason` already contains it. */
const Cause = ({ entry: { by, at, reason }, rollout }: Props & { entry: Entry }) => (
  <>
    {by === "system" ? "automatically" : `by ${by}`}, <Since at={at} />
    {!rollout.reason.includes(reason) && `: ${reason}`}
  </>
);

const ENDINGS = { abort: "Aborted", rollback: "Rollback started", supersede: "Superseded" } as const;

function Stops({ rollout }: Props) {
  const { holds, endedBy, ending } = rollout;
  // The rollout's reason already lists the holds that the server set. A revoked release does not hold its rollback.
  const entries = (Object.entries(holds) as [keyof typeof holds, Hold][]).filter(
    ([hold, { by, reason, partOf }]) =>
      partOf === undefined &&
      (hold !== "revoked" || ending !== "rollback") &&
      (by !== "system" || !rollout.reason.includes(reason)),
  );
  return (
    <>
      {entries.map(([hold, entry]) => (
        <Fact key={hold} term="Hold">
          {HOLD_LABELS[hold]}{" "}
          <span className="muted">
            set <Cause entry={entry} rollout={rollout} />
          </span>
        </Fact>
      ))}
      {endedBy !== null && (
        <Fact term={ending === null ? "Ended" : ENDINGS[ending]}>
          <p className={css.sentence}>
            <Cause entry={endedBy} rollout={rollout} />
          </p>
        </Fact>
      )}
    </>
  );
}

const Waits = ({ rollout: { promotion, freezes, window, reason } }: Props) => (
  <>
    {promotion !== null && (
      <Fact term="Follows">
        <Link to={fleetPath(promotion.leader)}>{promotion.leader}</Link>
        {!reason.includes(promotion.reason) && `: ${promotion.reason}`}
      </Fact>
    )}
    {freezes.map((freeze) => (
      <Fact key={JSON.stringify(freeze)} term="Freeze">
        “{freeze.reason}”, set by {freeze.by ?? `policy ${freeze.policy}`}. To lift it, {freeze.lift}
      </Fact>
    ))}
    {window !== null && (
      <Fact term="Window">
        <p className={css.sentence}>
          {window.says}
          {window.shift !== null && ` (${window.shift})`}
        </p>
      </Fact>
    )}
  </>
);

const NAMED_HOSTS = 3;

const NoRollback = ({ rollout }: Props) =>
  rollout.noWayBack.map((group) => (
    <Fact key={group.code} term="Rollback">
      {noRollbackText(rollout, group)}{" "}
      <span className="muted">
        {group.count > NAMED_HOSTS ? "For example: " : ""}
        {group.hosts.slice(0, NAMED_HOSTS).join(", ")}
      </span>
    </Fact>
  ));

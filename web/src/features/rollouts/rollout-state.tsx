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
import { displayState, hasFault, isLosing, reasonText, waveText } from "./rollout-text.ts";
import css from "./rollout.module.css";
import { UnresolvedFact } from "../agents/unresolved-fact.tsx";
import { QueueLoss } from "../flow/queue-loss.tsx";
import { ServerText } from "../targets/server-text.tsx";
import { noRollbackText } from "../../../../src/domain/text/rollouts.ts";
import { Problem } from "../problems/problem.tsx";

export function RolloutState({ rollout }: { rollout: Rollout }) {
  const shown = displayState(rollout);
  const wave = waveText(rollout);
  const { problems = [] } = rollout;
  // A problem of the rollout has its reason, its start and its next step.
  const isExplained = rollout.state !== "succeeded" && problems.some((it) => it.rollout !== null);
  const reason = isExplained && rollout.state !== "waiting_approval" ? "" : reasonText(rollout);
  const since = isFinal(rollout) ? rollout.finishedAt : rollout.since;
  return (
    <section
      aria-label="State"
      className={css.state}
      data-tone={isLosing(rollout) ? "fail" : statusOf(shown.state).tone}
    >
      <div className={css.line}>
        <Badge {...shown} />
        {wave !== null && <strong className="break">{wave}</strong>}
        {since !== null && !isExplained && shown.label !== "Idle" && (
          <span className="muted">
            {isFinal(rollout) ? "ended" : "since"} <Since at={since} />
          </span>
        )}
      </div>
      {reason !== "" && <p className={css.reason}>{reason}</p>}
      {problems.length > 0 && (
        <ul className={css.problems}>
          {problems.map((it) => (
            <Problem key={it.id} problem={it} />
          ))}
        </ul>
      )}
      <QueueLoss loss={rollout.queueLoss} />
      {rollout.total > 0 && (
        <ProgressBar label="All hosts" of={rollout} isLosing={isLosing(rollout)} legend linksToHosts />
      )}
      <Facts>
        <Effects rollout={rollout} />
        {(!isExplained || rollout.next?.at != null) && <Next rollout={rollout} />}
        {rollout.todo !== undefined && (
          <Fact term="What to do">
            <ServerText text={rollout.todo} />
          </Fact>
        )}
        <Ending rollout={rollout} />
        <Waits rollout={rollout} />
        <UnresolvedFact references={rollout.unresolvedReferences} />
        <NoRollback rollout={rollout} />
      </Facts>
      <ControlResults fleet={rollout.fleet} n={rollout.n} />
    </section>
  );
}

type Props = { rollout: Rollout };

const Effects = ({ rollout }: Props) => (
  <>
    {rollout.delivery !== undefined && !hasFault(rollout) && (
      <Fact term="Delivery">
        <Delivery delivery={rollout.delivery} />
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
  </>
);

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

const ENDINGS = { abort: "Aborted", rollback: "Rollback started", supersede: "Superseded" } as const;

/** The reason of a finished rollout says who ended it and why. */
const Ending = ({ rollout: { endedBy, ending }, rollout }: Props) =>
  endedBy !== null &&
  ending !== null &&
  !isFinal(rollout) && (
    <Fact term={ENDINGS[ending]}>
      <p className={css.sentence}>
        {endedBy.by === "system" ? "automatically" : `by ${endedBy.by}`}, <Since at={endedBy.at} />
        {endedBy.reason !== "" && `: ${endedBy.reason}`}
      </p>
    </Fact>
  );

const Waits = ({ rollout: { promotion, freezes, window, holds, keptGates } }: Props) => (
  <>
    {keptGates !== undefined && <Fact term="Kept gates">{keptGates}</Fact>}
    {promotion !== null && (
      <Fact term="Follows">
        <Link to={fleetPath(promotion.leader)}>{promotion.leader}</Link>
        {holds.promotion === undefined && `: ${promotion.reason}`}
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

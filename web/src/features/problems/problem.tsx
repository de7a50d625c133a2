/** One problem, as the server states it: headline, extent, start, evidence and the next step. */
import { Fragment, type ReactNode } from "react";
import { Link, useLocation } from "react-router";
import type { OpenProblem } from "../../api/api-types.ts";
import { labelOf } from "../../format/labels.ts";
import { SEVERITY_LOOKS } from "../../format/status.ts";
import { PermittedLink } from "../../ui/permitted-link.tsx";
import { StatusIcon } from "../../ui/status.tsx";
import { Since } from "../../ui/time.tsx";
import { hostPath } from "../agents/host-path.ts";
import { sentence } from "../fleets/fleet-status.ts";
import { nameOf, pathOf } from "../rollouts/rollout-name.ts";
import { ServerText } from "../targets/server-text.tsx";
import css from "./problem.module.css";
import { fleetPath } from "../fleets/fleet-links.ts";

/** `button` takes the next step. */
export function Problem({ problem, button }: { problem: OpenProblem; button?: ReactNode }) {
  const { severity, headline, evidence, action } = problem;
  const { shape, tone } = SEVERITY_LOOKS[severity];
  return (
    <li className={css.problem} data-tone={tone}>
      <span className={css.mark} role="img" aria-label={labelOf(severity)}>
        <StatusIcon shape={shape} />
      </span>
      <div className={css.text}>
        <h3>{headline}</h3>
        <Extent problem={problem} />
        {evidence.map((text) => (
          <p key={text} className={css.evidence}>
            {text}
          </p>
        ))}
        <p>
          <strong>Next step:</strong> <ServerText text={sentence(action.text)} />
        </p>
      </div>
      <div className={css.action}>{button}</div>
    </li>
  );
}

/** Leaves out the name of the page that it is on. */
function Extent({ problem: { subject, fleets, rollout, page, extent, hosts, since } }: { problem: OpenProblem }) {
  const { pathname } = useLocation();
  const others = hosts.filter(({ uid }) => hosts.length > 1 || hostPath(uid) !== pathname);
  const to = subject === fleets[0] ? fleetPath(subject) : page;
  const isRollout = rollout !== null && subject === `${rollout.fleet}/${rollout.n}`;
  return (
    <p className={css.extent}>
      {!isRollout && to !== pathname && (
        <span>
          <PermittedLink to={to}>{subject}</PermittedLink>
        </span>
      )}
      {rollout !== null && pathOf(rollout) !== pathname && (
        <span>
          <Link to={pathOf(rollout)}>{nameOf({ ...rollout, kind: rollout.n === 0 ? "catch_up" : "change" })}</Link>
        </span>
      )}
      {extent !== "" && <span>{extent}</span>}
      {others.length > 0 && (
        <span>
          {others.map(({ uid, hostName }, at) => (
            <Fragment key={uid}>
              {at > 0 && ", "}
              <Link to={hostPath(uid)}>{hostName || uid}</Link>
            </Fragment>
          ))}
        </span>
      )}
      {since !== null && (
        <span>
          since <Since at={since} />
        </span>
      )}
    </p>
  );
}

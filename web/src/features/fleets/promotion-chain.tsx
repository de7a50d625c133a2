/** A fleet's place in its promotion chain, with the version and status of each fleet in it. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Fleet } from "../../api/api-types.ts";
import { readFleets } from "../../api/reads.ts";
import { span } from "../../format/time.ts";
import { Card } from "../../ui/card.tsx";
import { FleetBadge } from "./fleet-badge.tsx";
import { fleetPath } from "./fleet-links.ts";
import css from "./fleet-page.module.css";

export function PromotionChain({ fleet }: { fleet: Fleet }) {
  const { upstream, followers } = fleet.promotion;
  const { data, error } = useQuery(readFleets);
  // Without a current list, the chain still has its names.
  const known = [fleet, ...(error === null ? (data?.items ?? []) : [])];
  const steps = [...upstream.map((name) => [name]), [fleet.name], followers].filter((step) => step.length > 0);
  return (
    <Card id="promotion" title="Promotion">
      <ol className={css.chain}>
        {steps.map((names) => (
          <li key={names[0]}>
            <div className={css.step}>
              {names.map((name) => (
                <Stage
                  key={name}
                  name={name}
                  fleet={known.find((it) => it.name === name)}
                  isCurrent={name === fleet.name}
                />
              ))}
            </div>
          </li>
        ))}
      </ol>
    </Card>
  );
}

function Stage({ name, fleet, isCurrent }: { name: string; fleet: Fleet | undefined; isCurrent: boolean }) {
  const follows = fleet?.promotion.follows;
  return (
    <div className={css.stage} aria-current={isCurrent ? "step" : undefined}>
      {isCurrent ? <strong>{name} (this fleet)</strong> : <Link to={fleetPath(name)}>{name}</Link>}
      {fleet && <FleetBadge fleet={fleet} />}
      {fleet?.proven.version && fleet.incident === undefined && (
        <span className="muted">Last known good: {fleet.proven.version}</span>
      )}
      {follows && (
        <span className="muted">
          After {follows.soakMs > 0 ? `a soak of ${span(follows.soakMs)}` : "success"} in {follows.fleet}
        </span>
      )}
    </div>
  );
}

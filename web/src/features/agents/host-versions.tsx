/** The running, desired and offered collector version, and the updater's own version. */
import { Link } from "react-router";
import { Card } from "../../ui/card.tsx";
import { Stat, Stats } from "../../ui/stat.tsx";
import { Since } from "../../ui/time.tsx";
import { desiredVersionOf } from "./host-text.ts";
import type { Host } from "./host.ts";
import { Origin, type OriginLines } from "./origin.tsx";
import type { AgentDetail } from "../../api/api-types.ts";

export function HostVersions({ host: { main, updater }, origin }: { host: Host; origin: OriginLines }) {
  const desired = desiredVersionOf(main);
  const hasCollector = main.kind !== "updater";
  const isBehind = desired !== null && (!hasCollector || desired !== main.version);
  return (
    <Card id="versions" title="Versions">
      <Stats>
        {hasCollector ? (
          <Stat
            label={main.connected ? "Running" : "Last reported"}
            value={main.version || "Unknown"}
            hint={main.serviceName}
          />
        ) : (
          <Stat
            label="Running"
            value="Unknown"
            hint={main.firstInstall === null ? "No linked collector" : "No collector is connected yet"}
          />
        )}
        {main.kind === "watched" ? (
          <WatchedGroup group={main.watched?.group ?? null} />
        ) : (
          <>
            <Stat
              label="Desired"
              value={desired ?? "Not set"}
              hint={main.fleet === null ? "Not in a fleet" : `Fleet ${main.fleet}`}
              tone={isBehind ? "wait" : undefined}
            />
            {main.offered !== null && <Offered offer={main.offered} />}
            <Stat label="Updater" value={updater === undefined ? "None" : updater.version || "Unknown"} />
          </>
        )}
      </Stats>
      <Origin title="Where this version comes from" lines={origin} />
    </Card>
  );
}

const WatchedGroup = ({ group }: { group: string | null }) =>
  group !== null && (
    <Stat
      label="Group"
      value={<span className="mono">{group}</span>}
      hint={<Link to={`/watched?group=${group}`}>View in the report</Link>}
    />
  );

const OFFER_LABELS = { package: "Version", config: "Configuration", withdraw: "Withdrawal" } as const;

const Offered = ({ offer: { kind, version, openedAt, sentAt } }: { offer: NonNullable<AgentDetail["offered"]> }) => (
  <Stat
    label="Offered"
    tone="run"
    value={kind === "package" && version !== null ? version : OFFER_LABELS[kind]}
    hint={
      <>
        {sentAt === null ? "Not sent yet, opened" : "Sent"} <Since at={sentAt ?? openedAt} />
      </>
    }
  />
);

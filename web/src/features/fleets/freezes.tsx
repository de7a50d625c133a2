/** The freeze button and the banner of active freezes, both on every page. */
import { queryOptions, useQuery } from "@tanstack/react-query";
import { Snowflake } from "lucide-react";
import type { z } from "zod";
import type * as schemas from "../../../../src/domain/api-schemas/freeze.ts";
import { get, sendChange } from "../../api/api.ts";
import { readFleets } from "../../api/reads.ts";
import { useNow } from "../../app/clock.ts";
import { useIsLive, useMe } from "../../app/me.ts";
import { plural } from "../../format/counts.ts";
import { reasonFlag, reasonOf, textOf, type Action } from "../../ui/action-dialog.tsx";
import { ActionButton } from "../../ui/actions.tsx";
import { untilField } from "../../ui/fields/until-field.tsx";
import { At } from "../../ui/time.tsx";
import css from "./freezes.module.css";
import { refusalOf } from "../../app/permissions.ts";

type Freeze = z.output<typeof schemas.freeze>;

const readFreezes = queryOptions({
  queryKey: ["freezes"],
  queryFn: ({ signal }) => get<z.output<typeof schemas.freezeList>>("/freezes", signal),
});

/** The active freezes and the next scheduled one. Periods start and end by the clock, even if no event announces it. */
export function useFreezes() {
  const query = useQuery(readFreezes);
  const now = useNow();
  const current = (query.data?.items ?? []).filter(({ until }) => until === null || now < Date.parse(until));
  const hasStarted = ({ active, since }: Freeze): boolean => active || Date.parse(since) <= now;
  const scheduled = current.filter((it) => !hasStarted(it)).toSorted((a, b) => a.since.localeCompare(b.since));
  return { query, active: current.filter(hasStarted), next: scheduled.at(0) };
}

const NAMED_FLEETS = 5;
function scopeText(fleets: readonly string[] | null): string {
  if (fleets === null) return "all fleets";
  const more = fleets.length > NAMED_FLEETS ? ` and ${plural(fleets.length - NAMED_FLEETS, "other")}` : "";
  return `${fleets.length === 1 ? "fleet" : "fleets"} ${fleets.slice(0, NAMED_FLEETS).join(", ")}${more}`;
}

export function FreezeBanner() {
  const { query, active } = useFreezes();
  // A lost connection has its own banner.
  const isUnknown = useIsLive() && query.error !== null;
  if (active.length === 0 && !isUnknown) return null;
  return (
    <section className={css.banner} aria-label="Freezes" aria-live="polite" data-tone="act">
      {isUnknown && (
        <div>
          <p>Could not load the freezes, so the freeze status may be wrong.</p>
          <button type="button" onClick={() => void query.refetch()}>
            Retry
          </button>
        </div>
      )}
      {active.map((freeze) => (
        <ActiveFreeze key={JSON.stringify(freeze)} freeze={freeze} />
      ))}
    </section>
  );
}

const ActiveFreeze = ({ freeze }: { freeze: Freeze }) => (
  <div>
    <Snowflake size={18} aria-hidden="true" />
    <p>
      <strong title={freeze.fleets?.join(", ")}>Updates are frozen for {scopeText(freeze.fleets)}</strong>
      {freeze.until !== null && (
        <>
          {" "}
          until <At at={freeze.until} seconds={false} />
        </>
      )}
      : <bdi>{freeze.reason}</bdi>{" "}
      <span className="muted">
        {freeze.policy === null ? `(set by ${freeze.by})` : `(scheduled by policy ${freeze.policy}; change it in Git)`}
      </span>
    </p>
    {freeze.policy === null && <ActionButton action={unfreeze(freeze)} bare />}
  </div>
);

/** The banner shows the result. */
export function FreezeButton() {
  // The dialog offers the permitted fleets, so any of them enables the button. A pattern matches itself.
  const fleet = useMe().may[FREEZE.call]?.fleets?.[0];
  return <ActionButton action={{ ...FREEZE, fleet }} bare />;
}

function FreezeFields() {
  const { data } = useQuery(readFleets);
  const me = useMe();
  const mayFreeze = (fleet: string | null): boolean => refusalOf(me, FREEZE.call, fleet) === null;
  return (
    <>
      <label>
        Fleet
        <select name="fleet">
          {mayFreeze(null) && <option value="">All fleets</option>}
          {data?.items.map(({ name }) => mayFreeze(name) && <option key={name}>{name}</option>)}
        </select>
      </label>
      {untilField("until", "Until (optional)")}
    </>
  );
}

function scopeAndEnd(form: FormData): { fleet?: string; until?: string } {
  const [fleet, until] = [textOf(form, "fleet"), textOf(form, "until")];
  return { ...(fleet !== "" && { fleet }), ...(until !== "" && { until: new Date(until).toISOString() }) };
}
const fleetFlag = (fleet: string | undefined): string => (fleet ? ` --fleet ${fleet}` : "");

const FREEZE: Action = {
  name: "freeze",
  verb: "Freeze",
  title: "Freeze updates",
  effect:
    "No new update starts. Hosts finish the updates that they have started. Rollbacks, reverts and the first configuration of a new host are still allowed.",
  undoHint: "The freeze lasts until its end time, or until an operator unfreezes.",
  call: "POST /freezes",
  reason: "required",
  fields: <FreezeFields />,
  command: (form) => {
    const { fleet, until } = scopeAndEnd(form);
    return `myrctl freeze${fleetFlag(fleet)}${reasonFlag(form)}${until === undefined ? "" : ` --until ${until}`}`;
  },
  send: async (form, key) => {
    await sendChange("POST", "/freezes", { ...scopeAndEnd(form), ...reasonOf(form) }, key);
    return "Updates are frozen";
  },
  invalidates: [["freezes"]],
};

const unfreeze = ({ fleets, since }: Freeze): Action => ({
  name: `unfreeze-${fleets?.[0] ?? ""}-${since}`,
  verb: "Unfreeze",
  title: `Unfreeze ${scopeText(fleets)}`,
  effect: `Lifts every freeze that users set for ${scopeText(fleets)}. Waiting rollouts resume, unless another freeze applies to them.`,
  undoHint: "A new freeze does not stop updates that have started.",
  call: "POST /freezes/lift",
  fleet: fleets?.[0],
  reason: "optional",
  danger: true,
  command: (form) => `myrctl unfreeze${fleetFlag(fleets?.[0])}${reasonFlag(form)}`,
  send: async (form, key) => {
    await sendChange("POST", "/freezes/lift", { fleet: fleets?.[0], ...reasonOf(form) }, key);
    return "Freeze lifted";
  },
  invalidates: [["freezes"]],
});

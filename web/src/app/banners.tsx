/** Problems that affect every page, worst first. */
import { useQuery } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { Link } from "react-router";
import type { System } from "../api/api-types.ts";
import { live } from "../api/live.ts";
import { readSystem } from "../api/reads.ts";
import { clock, span } from "../format/time.ts";
import { toServer, useAhead, useNow, useZone } from "./clock.ts";
import css from "./frame.module.css";
import { useStore } from "./store.ts";
import { PermittedLink } from "../ui/permitted-link.tsx";

/** A shorter disconnection is shown only in the top bar, without a banner. */
const DISCONNECTED_MS = 30_000;
const MAX_SKEW_MS = 60_000;

export function Banners() {
  const state = useStore(live);
  const { data: system } = useQuery(readSystem);
  const ahead = useAhead();
  const zone = useZone();
  useNow();
  const [firstVersion, setFirstVersion] = useState<string>();
  if (firstVersion === undefined && system !== undefined) setFirstVersion(system.version);
  return (
    <div className={css.banners}>
      {state.is === "lost" && state.heardAt > 0 && Date.now() - state.heardAt > DISCONNECTED_MS && (
        <Banner title={`No live updates since ${clock(toServer(state.heardAt), zone)}.`}>
          The data below may be out of date, and controls are disabled until the server responds.
        </Banner>
      )}
      {system !== undefined && <Outages system={system} />}
      {system !== undefined && firstVersion !== undefined && system.version !== firstVersion && (
        <Banner title={`Myriarch was updated to ${system.version}.`}>
          <button type="button" onClick={() => location.reload()}>
            Reload
          </button>
        </Banner>
      )}
      {Math.abs(ahead) > MAX_SKEW_MS && (
        <Banner title={`Your clock is ${span(Math.abs(ahead))} ${ahead > 0 ? "ahead" : "behind"}.`}>
          Times are shown by the server's clock.
        </Banner>
      )}
    </div>
  );
}

const Outages = ({ system: { temporal, git, restore, lowDisks } }: { system: System }) => (
  <>
    {restore !== undefined && <Banner title={restore.message}>{restore.action}</Banner>}
    {lowDisks !== undefined && (
      <Banner title="A disk is nearly full.">
        Free some space for {lowDisks.map(({ machine, path }) => `${path} on ${machine}`).join(", ")}.
      </Banner>
    )}
    {(!temporal.reachable || temporal.noWorker === true) && (
      <Banner title={temporal.reachable ? "No worker is available." : "Temporal is unreachable."}>
        Updates in progress continue, but no commit is applied, no wave starts and no rollback proceeds. Pause and abort
        still stop all offers. Other controls must wait.
      </Banner>
    )}
    {temporal.reachable && temporal.failingWorkflows.length > 0 && (
      <Banner title="Workflows keep failing.">
        Commits or rollouts may be stalled. <Link to="/system">Details</Link>
      </Banner>
    )}
    {git.state === "error" && (
      <Banner title={git.error?.code === "invalid_revision" ? "The latest commit is invalid." : "Git sync failed."}>
        {git.appliedCommit === null ? "No commit is applied." : "The last valid commit stays applied."}{" "}
        <PermittedLink to="/git">Details</PermittedLink>
      </Banner>
    )}
  </>
);

const Banner = ({ title, children }: { title: string; children: ReactNode }) => (
  <p role="alert">
    <strong>{title}</strong> {children}
  </p>
);

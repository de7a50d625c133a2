/** The quickstart's live terminal view: rollouts, waves, hosts per phase, and the next command to run. */
import { setTimeout as delay } from "node:timers/promises";
import { formatTime } from "../../domain/format-time.ts";
import { MYRCTL } from "../../embedded/clone.ts";
import type { FleetView, Rollout, TourApi } from "./api.ts";

const REDRAW_MS = 500;
const BAR = 40;

export type LiveDisplay = { stop(): void };

/**
 * Redraws until `stop` is called: in place on a terminal, otherwise by printing each change. `serverFailure` returns
 * the reason from the server's log when the server is down.
 */
export function showLive(
  api: TourApi,
  links: readonly string[],
  say: (line: string) => void,
  serverFailure: () => string | undefined,
): LiveDisplay {
  const stopping = new AbortController();
  const inPlace = process.stdout.isTTY;
  const draw = async (): Promise<void> => {
    let last = "";
    while (!stopping.signal.aborted) {
      const picture = await pictureOf(api).catch(
        (error: Error) => `The server is unreachable (${serverFailure() ?? error.message}).`,
      );
      if (stopping.signal.aborted) return;
      if (inPlace)
        process.stdout.write(
          `\u001b[H\u001b[J${[...links, "", picture].join("\n")}\n\nCtrl-C stops everything; the next start resumes.\n`,
        );
      else if (picture !== last) say(picture);
      last = picture;
      await delay(REDRAW_MS, undefined, { signal: stopping.signal }).catch((error: Error) => {
        if (error.name !== "AbortError") throw error;
      });
    }
  };
  draw().catch((error: Error) => say(`The live view stopped: ${error.message}`));
  return { stop: () => stopping.abort() };
}

async function pictureOf(api: TourApi): Promise<string> {
  const rollouts = (await api.rollouts()).filter(({ kind, total }) => kind === "change" || total > 0);
  const newest = rollouts.find(({ kind }) => kind === "change");
  const fleet = newest && (await api.fleet(newest.fleet));
  const detail = newest && (await api.rollout(newest.fleet, newest.n));
  return [
    ...(fleet === undefined ? ["No rollouts yet. Waiting for the hosts and the first commit."] : fleetLines(fleet)),
    ...(detail === undefined ? [] : rolloutLines(detail)),
    ...rollouts
      .slice(1, 6)
      .map(
        (it) =>
          `  ${it.kind === "change" ? "Earlier: " : "Catch-up:"} ${it.fleet}/${it.n}  ${it.version ?? "configuration"}  ${it.state}  ${it.reason}`,
      ),
  ].join("\n");
}

const fleetLines = (fleet: FleetView): string[] => [
  `Fleet ${fleet.name}: desired ${fleet.wants?.version ?? "configuration only"}; running ${fleet.runs.map(({ version, hosts }) => `${version || "unknown"} × ${hosts}`).join(", ") || "nothing"}; ${fleet.connected} of ${fleet.agents} connected, ${fleet.healthy} healthy`,
  ...(fleet.held ? [`  ${fleet.held.sentence}`] : []),
];

function rolloutLines(it: Rollout): string[] {
  const lines = [
    "",
    `Rollout ${it.fleet}/${it.n} → ${it.version ?? "configuration"}   ${it.state.toUpperCase()}   ${it.reason}`,
    ...it.waves.map(waveLine),
    `  Hosts:    ${Object.entries(it.counts)
      .filter(([, n]) => n > 0)
      .map(([phase, n]) => `${n} ${phase}`)
      .join(", ")}`,
  ];
  if (it.next) lines.push(`  Next:     ${it.next.what}${it.next.at ? ` (at ${formatTime(it.next.at)})` : ""}`);
  return [...lines, ...whatToDo(it).map((command, i) => `  ${i === 0 ? "Run:" : " or:"}      ${command}`)];
}

function waveLine(wave: Rollout["waves"][number]): string {
  const size = wave.size ?? 0;
  const part = (...phases: string[]): number =>
    phases.reduce((sum, phase) => sum + (wave.counts[phase as keyof typeof wave.counts] ?? 0), 0);
  const ok = part("succeeded");
  const bad = part("failed", "rolled_back");
  const scale = (n: number): number => (size === 0 ? 0 : Math.round((n / size) * BAR));
  const bar = ("█".repeat(scale(ok)) + "✗".repeat(scale(bad))).padEnd(BAR, "░").slice(0, BAR);
  return `  ${wave.name.padEnd(10)} ${bar} ${String(ok).padStart(4)}/${wave.size ?? "?"}  ${wave.state}${bad > 0 ? `, ${bad} failed` : ""}`;
}

function whatToDo(it: Rollout): string[] {
  const wave = it.waves.find(({ state }) => state === "waiting_approval");
  if (wave) return [`${MYRCTL} rollouts approve ${it.fleet}/${it.n} --wave ${wave.name}`];
  if (it.state !== "paused") return [];
  return ["resume", "abort", "rollback"].map(
    (control) => `${MYRCTL} rollouts ${control} ${it.fleet}/${it.n} --reason "…"`,
  );
}

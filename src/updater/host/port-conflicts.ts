/** Checks whether another process holds a port that the supervisor or its new collector will open. */
import { METRICS_PORT, type ListeningPort } from "../../domain/updater/listening-ports.ts";
import { holderText } from "./ports.ts";
import type { HostProcess, PortHolder } from "./host-process.ts";

export type PortFacts = {
  holders: readonly PortHolder[];
  processes: readonly HostProcess[];
  /** The ports that the collector's configuration opens. */
  wanted: readonly ListeningPort[];
  supervisorPid: number | undefined;
  isOurs: (it: HostProcess) => boolean;
};

/**
 * Whether a collector's command line configures its metrics. The supervisor passes those arguments to its first start
 * too.
 */
const placesMetrics = ({ args }: HostProcess): boolean =>
  args.some((word) => /^(?:--set=)?service\.telemetry\.metrics(?:\.|=)/.test(word));

/**
 * Describes a port conflict that would prevent a restart, if any. This installation's collectors do not count, because
 * they are stopped first.
 */
export function findPortConflict(facts: PortFacts): string | undefined {
  const told = facts.processes.some((it) => facts.isOurs(it) && placesMetrics(it));
  const wanted = told ? facts.wanted.filter(({ what }) => what !== "service.telemetry.metrics") : facts.wanted;
  for (const port of wanted) {
    const stranger = facts.holders.find((it) => !facts.isOurs(it.process) && meets(port, it));
    if (stranger !== undefined)
      return (
        `${holderText(stranger)}, which is not a managed collector; the configuration needs that port ` +
        `(${port.what}): stop that process, or move one of the two to another port`
      );
  }
  return told ? undefined : evaluateFirstStart(facts);
}

const meets = (wanted: ListeningPort, { port, on }: PortHolder): boolean =>
  wanted.port === port && (wanted.on === "any" || on === "any" || (wanted.on === "loopback" && on === "loopback"));

/**
 * The supervisor's first collector start binds the default metrics port, regardless of the configuration. A listener
 * that is older than the supervisor is harmless, because the supervisor started despite it.
 */
function evaluateFirstStart({ holders, processes, supervisorPid, isOurs }: PortFacts): string | undefined {
  const supervisor = processes.find(({ pid }) => pid === supervisorPid);
  const wasThere = (it: HostProcess) => supervisor !== undefined && Number(it.started) < Number(supervisor.started);
  const stranger = holders.find(
    (it) => it.port === METRICS_PORT && it.on !== "other" && !isOurs(it.process) && !wasThere(it.process),
  );
  if (stranger === undefined) return undefined;
  return (
    `${holderText(stranger)}, which is not a managed collector; the supervisor needs that port ` +
    "when it first starts the collector: stop that process, move it to another port, or add " +
    "--set=service.telemetry.metrics.level=none to the supervisor's agent.args"
  );
}

/** Commands to a host's agents. The server confirms delivery; the agent's next report shows the result. */
import type { ReloadResult } from "../../../../src/domain/api-schemas/diagnostics.ts";
import { sendChange } from "../../api/api.ts";
import { reasonFlag, reasonOf, type Action } from "../../ui/action-dialog.tsx";
import { Actions } from "../../ui/actions.tsx";
import { commandBlocker, KIND_LABELS, nameOfAgent } from "./host-text.ts";
import type { Host, RelatedAgent } from "./host.ts";
import { agentApiPath, type CommandAnswer } from "./reads-hosts.ts";
import type { AgentDetail } from "../../api/api-types.ts";
import { revokeActions } from "./revoke-host.ts";

export function HostActions({ host: { main, collector, updater } }: { host: Host }) {
  const actions = [
    ...(collector === undefined || collector.kind === "watched"
      ? []
      : [command(collector, "resync"), command(collector, "restart")]),
    ...(updater === undefined ? [] : [command(updater, "resync"), reloadAction(updater)]),
    ...[collector, updater].flatMap((agent) => (agent === undefined ? [] : deleteAction(agent))),
    ...((collector !== undefined && updater !== undefined) || canRevoke(main) ? [deleteHostAction(main)] : []),
    ...revokeActions(main),
  ];
  const hasDrifted = collector !== undefined && (collector.remoteConfig.drift?.length ?? 0) > 0;
  return (
    <Actions
      label={`Actions for ${nameOfAgent(main)}`}
      actions={actions.map((action) => ({ ...action, fleet: main.fleet }))}
      primary={hasDrifted ? `resync-${collector.uid}` : undefined}
    />
  );
}

const nounOf = ({ kind }: Pick<RelatedAgent, "kind">): string =>
  kind === "unknown" ? "agent" : KIND_LABELS[kind].toLowerCase();

export const deleteAction = (agent: RelatedAgent): Action => ({
  ...deletion(`myrctl agents delete ${agent.uid}`, agentApiPath(agent.uid)),
  name: `delete-${agent.uid}`,
  verb: `Delete ${nounOf(agent)}`,
  title: `Delete the ${nounOf(agent)} of ${nameOfAgent(agent)}`,
  effect: `Disconnects agent ${agent.uid} and removes it from the server. The software on the host keeps running`,
  call: "DELETE /agents/{uid}",
  ...(agent.kind === "watched" && {
    verb: "Remove from list",
    title: `Remove ${nameOfAgent(agent)} from the list`,
    undoHint: "A running collector returns within seconds, without its history, unless its token is revoked.",
    fields: null,
  }),
});

const canRevoke = ({ credential }: AgentDetail): boolean =>
  credential?.hostCredentialId != null && credential.refused !== "host_revoked";
const checkedFlags = (form: FormData): string[] => ["force", "revoke"].filter((name) => form.has(name));

const deletion = (
  commandLine: string,
  path: string,
  offersRevoke = false,
): Omit<Action, "name" | "verb" | "title" | "effect" | "call"> => ({
  undoHint: `A running host returns within seconds, without its history, unless ${offersRevoke ? "you revoke its credential" : "its credential is revoked or its shared token is closed"}.`,
  reason: "required",
  danger: true,
  fields: (
    <>
      {offersRevoke && (
        <label className="check">
          <input type="checkbox" name="revoke" /> Also revoke its credential
        </label>
      )}
      <label className="check">
        <input type="checkbox" name="force" /> Delete even if an update is in progress
      </label>
    </>
  ),
  command: (form) => [commandLine + reasonFlag(form), ...checkedFlags(form)].join(" --"),
  send: async (form, key) => {
    const flags = Object.fromEntries(checkedFlags(form).map((name) => [name, true]));
    await sendChange("DELETE", path, { ...reasonOf(form), ...flags }, key);
    return form.has("revoke") ? "Deleted and revoked" : "Deleted";
  },
});

const deleteHostAction = (main: AgentDetail): Action => ({
  ...deletion(`myrctl hosts delete ${main.uid}`, `${agentApiPath(main.uid)}/host`, canRevoke(main)),
  name: "delete-host",
  verb: "Delete host",
  title: `Delete the host ${nameOfAgent(main)}`,
  effect:
    "Disconnects the collector and the updater, and removes both from the server. The software on the host keeps running",
  call: "DELETE /agents/{uid}/host",
});

const reloadAction = (updater: AgentDetail): Action => ({
  name: "reload",
  verb: "Reload variables",
  title: `Reload the variables of ${nameOfAgent(updater)}`,
  effect:
    "Restarts the supervisor and the collector with the host's current variables, even outside a maintenance window",
  undoHint: "Data in the collector's queues may be lost.",
  call: "POST /agents/{uid}/reload",
  disabledReason: commandBlocker(updater),
  reason: "optional",
  danger: true,
  command: (form) => `myrctl reload ${updater.uid}${reasonFlag(form)}`,
  send: async (form, key) => {
    const { problem } = await sendChange<ReloadResult>(
      "POST",
      `${agentApiPath(updater.uid)}/reload`,
      reasonOf(form),
      key,
    );
    return problem === null
      ? "Reloaded. The collector is healthy."
      : `Reloaded, but the collector is not healthy: ${problem}`;
  },
});

type Command = CommandAnswer["command"];
const COMMANDS: Record<Command, { verb: string; effect: string; undoHint: string }> = {
  restart: {
    verb: "Restart",
    effect: "Restarts the collector now, even outside a maintenance window",
    undoHint: "Data in its queues may be lost.",
  },
  resync: {
    verb: "Resync",
    effect: "Requests a full status report. A collector also gets its configuration again, even if it rejected it",
    undoHint: "A resync never delivers a change ahead of its rollout.",
  },
};

function command(agent: AgentDetail, name: Command): Action {
  const { verb, effect, undoHint } = COMMANDS[name];
  return {
    name: `${name}-${agent.uid}`,
    verb: `${verb} ${nounOf(agent)}`,
    title: `${verb} the ${nounOf(agent)} of ${nameOfAgent(agent)}`,
    effect,
    undoHint,
    call: `POST /agents/{uid}/${name}`,
    disabledReason: commandBlocker(agent),
    reason: "optional",
    danger: name === "restart",
    command: (form) => `myrctl agents ${name} ${agent.uid}${reasonFlag(form)}`,
    send: async (form, key) => {
      const { configHash } = await sendChange<CommandAnswer>(
        "POST",
        `${agentApiPath(agent.uid)}/${name}`,
        reasonOf(form),
        key,
      );
      const sent = configHash === null ? "" : ` with configuration ${configHash.slice(0, 12)}`;
      return `${verb} sent${sent}. The agent's next report shows the result.`;
    },
  };
}

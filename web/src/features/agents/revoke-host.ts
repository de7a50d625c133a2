/** The action that revokes a host's own credential. */
import { sendChange } from "../../api/api.ts";
import type { Agent } from "../../api/api-types.ts";
import { reasonFlag, reasonOf, type Action } from "../../ui/action-dialog.tsx";
import { nameOfAgent } from "./host-text.ts";

/** Empty for a host that uses a shared token or a certificate. */
export function revokeActions(agent: Agent): Action[] {
  const id = agent.credential?.hostCredentialId ?? null;
  if (id === null) return [];
  return [
    {
      name: "revoke-host",
      verb: "Revoke host",
      title: `Revoke the credential of ${nameOfAgent(agent)}`,
      effect: "Disconnects and refuses this host, and any machine that was cloned from it. Its collector keeps running",
      undoHint: "To bring the host back, enroll it again with an open token.",
      call: "POST /host-credentials/{id}/revoke",
      disabledReason: agent.credential?.refused === "host_revoked" ? "The credential is revoked." : null,
      reason: "required",
      danger: true,
      command: (form) => `myrctl hosts revoke ${id}${reasonFlag(form)}`,
      send: async (form, key) => {
        const { usedBy } = await sendChange<{ usedBy: string[] }>(
          "POST",
          `/host-credentials/${id}/revoke`,
          reasonOf(form),
          key,
        );
        return usedBy.length > 1 ? `Revoked on ${usedBy.length} hosts` : "Revoked";
      },
    },
  ];
}

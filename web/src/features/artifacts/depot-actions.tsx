/** The actions on depots: add, scrub, drain, undrain, adopt and remove. */
import { sendChange } from "../../api/api.ts";
import type { Depot, DepotExplanation } from "../../api/api-types.ts";
import { plural } from "../../format/counts.ts";
import { reasonFlag, reasonOf, textOf, type Action } from "../../ui/action-dialog.tsx";
import { upperFirst } from "../../format/labels.ts";
import { removalRisk } from "./depot-text.ts";
import { depotApi } from "./reads-artifacts.ts";

export const depotActions = (depot: Depot, explanation: DepotExplanation | undefined): Action[] => [
  scrub(depot),
  drain(depot),
  undrain(depot),
  adopt(depot),
  remove(depot, explanation),
];

const ifRemoved = ({ state }: Depot): string | null => (state === "removed" ? "This depot was removed." : null);
const ifUnreachable = (depot: Depot): string | null =>
  ifRemoved(depot) ?? (depot.answering ? null : "This depot is unreachable.");
const command =
  (name: string, { nodeId }: Depot) =>
  (form: FormData): string =>
    `myrctl depots ${name} ${nodeId}${reasonFlag(form)}`;
const sendDrain =
  (name: "drain" | "undrain", { nodeId }: Depot): Action["send"] =>
  async (form, key) =>
    upperFirst((await sendChange<{ note: string }>("POST", `${depotApi(nodeId)}/${name}`, reasonOf(form), key)).note);

const drain = (depot: Depot): Action => ({
  name: "drain",
  verb: "Drain",
  title: `Drain ${depot.nodeId}`,
  effect:
    "The depot keeps serving but gets no new archives. It is removed automatically once other depots have enough copies",
  undoHint: "Undrain cancels this until then.",
  call: "POST /depots/{nodeId}/drain",
  disabledReason:
    ifRemoved(depot) ??
    (depot.state === "draining"
      ? `Already draining${depot.drain === null ? "" : `, started by ${depot.drain.by}`}.`
      : null),
  reason: "optional",
  danger: true,
  command: command("drain", depot),
  send: sendDrain("drain", depot),
});

const undrain = (depot: Depot): Action => ({
  name: "undrain",
  verb: "Undrain",
  title: `Undrain ${depot.nodeId}`,
  effect: "Cancels the drain, so that the depot gets new archives again",
  undoHint: "Drain undoes this.",
  call: "POST /depots/{nodeId}/undrain",
  disabledReason: depot.state === "draining" ? null : "This depot is not draining.",
  reason: "optional",
  command: command("undrain", depot),
  send: sendDrain("undrain", depot),
});

const scrub = (depot: Depot): Action => ({
  name: "scrub",
  verb: "Scrub",
  title: `Scrub ${depot.nodeId}`,
  effect: "Checks the depot's copies now. Corrupt copies are quarantined and replaced",
  undoHint: "Intact copies are not changed.",
  call: "POST /depots/{nodeId}/scrub",
  disabledReason: ifUnreachable(depot),
  reason: "none",
  fields: (
    <label>
      Check
      <select name="kind" defaultValue="deep">
        <option value="deep">Checksums (deep)</option>
        <option value="light">File sizes only (light)</option>
      </select>
    </label>
  ),
  command: (form) => `myrctl depots scrub ${depot.nodeId}${textOf(form, "kind") === "light" ? " --light" : ""}`,
  send: async (form, key) => {
    const kind = textOf(form, "kind");
    await sendChange("POST", `${depotApi(depot.nodeId)}/scrub`, { kind }, key);
    return `Started a ${kind} scrub. Query the depot to see its progress.`;
  },
  invalidates: [["depot-status", depot.nodeId]],
});

const adopt = (depot: Depot): Action => ({
  name: "adopt",
  verb: "Adopt",
  title: `Adopt ${depot.nodeId}`,
  effect:
    "Confirms that the depot's files belong to this installation. The depot then deletes those that no release needs",
  undoHint: "This cannot be undone.",
  call: "POST /depots/{nodeId}/adopt",
  // A depot that needs adoption rejects its configuration, so the server may list it as unreachable.
  disabledReason: ifRemoved(depot),
  reason: "required",
  danger: true,
  command: command("adopt", depot),
  send: async (form, key) => {
    await sendChange("POST", `${depotApi(depot.nodeId)}/adopt`, reasonOf(form), key);
    return "Adopted.";
  },
});

const remove = (depot: Depot, explanation: DepotExplanation | undefined): Action => ({
  name: "remove",
  verb: "Remove",
  title: `Remove ${depot.nodeId}`,
  effect: `Removes the depot at once. ${removalRisk(explanation)}`,
  undoHint: "Its files stay on its disks, and you can add it again.",
  call: "DELETE /depots/{nodeId}",
  disabledReason: ifRemoved(depot),
  reason: "required",
  danger: true,
  fields: (
    <label className="check">
      <input type="checkbox" name="force" /> Remove it even if it is unreachable or archives would lack copies
    </label>
  ),
  command: (form) => `${command("remove", depot)(form)}${form.has("force") ? " --force" : ""}`,
  send: async (form, key) => {
    const body = { ...reasonOf(form), ...(form.has("force") && { force: true }) };
    type Removed = { lost: string[]; rare: string[] };
    const { lost, rare } = await sendChange<Removed>("DELETE", depotApi(depot.nodeId), body, key);
    return [
      "Removed.",
      ...(lost.length > 0 ? [`Lost: ${plural(lost.length, "archive")}.`] : []),
      ...(rare.length > 0 ? [`Too few copies: ${plural(rare.length, "archive")}.`] : []),
    ].join(" ");
  },
});

const TEXT = { type: "text", autoComplete: "off", spellCheck: false, required: true } as const;
export const addDepot: Action = {
  name: "add",
  verb: "Add depot",
  title: "Add depot",
  effect: "Registers a running depot, which then gets a copy of every archive. An existing name updates that depot",
  undoHint: "Drain it to remove it again.",
  call: "POST /depots",
  reason: "none",
  fields: (
    <>
      <label>
        Node ID
        <input name="nodeId" {...TEXT} pattern="[A-Za-z0-9._\-]{1,63}" title="1 to 63 letters, digits, . _ -" />
      </label>
      <label>
        Zone (optional)
        <input name="zone" {...TEXT} required={false} maxLength={63} />
      </label>
      <label>
        Control URL
        <input name="controlUrl" {...TEXT} type="url" placeholder="https://depot-1:7701" />
      </label>
      <label>
        Read URL
        <input name="readUrl" {...TEXT} type="url" placeholder="https://depot-1:7702" />
      </label>
    </>
  ),
  send: async (form, key) => {
    const body = Object.fromEntries(
      ["nodeId", "zone", "controlUrl", "readUrl"].map((name) => [name, textOf(form, name)]),
    );
    const { nodeId, changed } = await sendChange<{ nodeId: string; changed: boolean }>("POST", "/depots", body, key);
    return changed ? `Registered ${nodeId}.` : `Nothing changed: ${nodeId} is already registered.`;
  },
  invalidates: [["depots"], ["replication"]],
};

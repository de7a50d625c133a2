/** The actions on a release: pin, unpin, revoke, unrevoke and delete. */
import { sendChange } from "../../api/api.ts";
import type { Release, RetentionItem } from "../../api/api-types.ts";
import { plural } from "../../format/counts.ts";
import { reasonFlag, reasonOf, textOf, type Action } from "../../ui/action-dialog.tsx";
import { untilField } from "../../ui/fields/until-field.tsx";
import { needLabel, needParts } from "./artifact-text.ts";

/** `stored` is undefined if the depots do not keep the release. */
type Subject = {
  distribution: string;
  version: string;
  release: Release | undefined;
  stored: RetentionItem | undefined;
};
type Change = { changed: boolean; rollouts: string[] };

const path = ({ distribution, version }: Subject): string =>
  `/releases/${encodeURIComponent(distribution)}/${encodeURIComponent(version)}`;
const CALL = "/releases/{distribution}/{version}";
const NEVER_REQUESTED = "This release has never been requested.";

export const releaseActions = (it: Subject): Action[] => [pin(it), unpin(it), revoke(it), unrevoke(it), remove(it)];

const titleOf = (verb: string, { distribution, version }: Subject): string => `${verb} ${distribution} ${version}`;
const command =
  (name: string, { distribution, version }: Subject) =>
  (form: FormData) =>
    `myrctl ${name} ${distribution} ${version}${reasonFlag(form)}`;

const namesOf = (rollouts: readonly string[]): string =>
  needParts({ kind: "rollout", what: rollouts.join(", ") })
    .map(({ text }) => text)
    .join("");
const resultOf = ({ changed, rollouts }: Change, done: string): string =>
  `${changed ? done : "Nothing changed"}.${rollouts.length === 0 ? "" : ` This affects ${plural(rollouts.length, "rollout")}: ${namesOf(rollouts)}.`}`;

function revoke(it: Subject): Action {
  const hosts = it.release?.hosts ?? 0;
  const kept = hosts === 0 ? "" : `. It stays installed on ${plural(hosts, "host")}`;
  return {
    name: "revoke",
    verb: "Revoke",
    title: titleOf("Revoke", it),
    effect: `Stops offering this release, also for rollbacks, and pauses its rollouts${kept}`,
    undoHint: "Unrevoke undoes this.",
    call: `POST ${CALL}/revoke`,
    disabledReason: it.release?.revoked == null ? null : `Already revoked by ${it.release.revoked.by}.`,
    reason: "required",
    danger: true,
    command: command("releases revoke", it),
    send: async (form, key) =>
      resultOf(await sendChange<Change>("POST", `${path(it)}/revoke`, reasonOf(form), key), "Revoked"),
  };
}

const unrevoke = (it: Subject): Action => ({
  name: "unrevoke",
  verb: "Unrevoke",
  title: titleOf("Unrevoke", it),
  effect: "Allows this release again. Its rollouts resume unless they have another hold",
  undoHint: "Revoke undoes this.",
  call: `POST ${CALL}/unrevoke`,
  disabledReason: it.release?.revoked == null ? "This release is not revoked." : null,
  reason: "required",
  command: command("releases unrevoke", it),
  send: async (form, key) =>
    resultOf(await sendChange<Change>("POST", `${path(it)}/unrevoke`, reasonOf(form), key), "Unrevoked"),
});

const pin = (it: Subject): Action => ({
  name: "pin",
  verb: "Pin",
  title: titleOf("Pin", it),
  effect: "Keeps this release on the depots even when nothing uses it",
  undoHint: "Unpin undoes this.",
  call: `POST ${CALL}/pin`,
  disabledReason: it.release === undefined ? NEVER_REQUESTED : null,
  reason: "optional",
  fields: untilField("until", "Until (empty: no end)"),
  send: async (form, key) => {
    const until = textOf(form, "until");
    const body = { ...reasonOf(form), ...(until !== "" && { until: new Date(until).toISOString() }) };
    const { archives } = await sendChange<{ archives: number }>("POST", `${path(it)}/pin`, body, key);
    return `Pinned. The depots ${archives === 0 ? "have no archive of it yet" : `keep ${plural(archives, "archive")}`}.`;
  },
});

const unpin = (it: Subject): Action => ({
  name: "unpin",
  verb: "Unpin",
  title: titleOf("Unpin", it),
  effect: "Lets retention remove this release once it has been unused for the retention period",
  undoHint: "You can pin it again until then.",
  call: `DELETE ${CALL}/pin`,
  // The API shows pins only for stored releases, so one that is not stored may still have a pin.
  disabledReason: it.release === undefined || it.stored?.pin === null ? "This release is not pinned." : null,
  reason: "optional",
  command: command("artifacts unpin", it),
  send: async (form, key) => {
    const { changed } = await sendChange<{ changed: boolean }>("DELETE", `${path(it)}/pin`, reasonOf(form), key);
    return changed ? "Unpinned." : "Nothing changed: the release was not pinned.";
  },
});

const remove = (it: Subject): Action => ({
  name: "delete",
  verb: "Delete",
  title: titleOf("Delete", it),
  effect: "Removes this release's archives from the depots after their grace period",
  undoHint: "The server fetches it again when a fleet needs it. An uploaded release must be uploaded again.",
  call: `DELETE ${CALL}`,
  disabledReason: deleteDisabledReason(it),
  reason: "required",
  danger: true,
  command: command("artifacts delete", it),
  send: async (form, key) => {
    type Deleted = { changed: boolean; archives: number };
    const { changed, archives } = await sendChange<Deleted>("DELETE", path(it), reasonOf(form), key);
    return changed
      ? `Deleted. The depots will remove ${plural(archives, "archive")}.`
      : "Nothing changed: the release was already deleted.";
  },
});

function deleteDisabledReason({ release, stored }: Subject): string | null {
  if (release === undefined) return NEVER_REQUESTED;
  if (stored === undefined) return "This release is not stored on the depots.";
  if (stored.needs.length === 0) return null;
  return `Still in use (${stored.needs.map(needLabel).join(", ")}).`;
}

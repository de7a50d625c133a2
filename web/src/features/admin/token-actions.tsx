/** The actions on tokens, sessions and client certificates. A new secret goes only to `onCreated`. */
import { sendChange } from "../../api/api.ts";
import { plural } from "../../format/counts.ts";
import { quoted, textOf, type Action } from "../../ui/action-dialog.tsx";
import { untilField } from "../../ui/fields/until-field.tsx";
import { parseLabels, TOKEN_NAME_FIELD } from "../enroll/enroll-text.ts";
import type { ApiToken, DeniedCertificate, EnrollmentToken, Session } from "./token-queries.ts";
import { CreatedTokensField } from "./created-tokens-field.tsx";
import type { Revocation } from "../../../../src/domain/access/revocation.ts";
import { describeKept, tokenNames } from "../../../../src/domain/text/tokens.ts";
import { FleetsField, fleetsIn, RightsFields, rightsIn } from "./rights-fields.tsx";

/** A token that was just created. This is the only time that its secret is known. */
export type NewToken = {
  kind: "API token" | "enrollment token" | "watch-only token";
  name: string;
  token: string;
  owner?: string;
};
export type OnCreated = (token: NewToken) => void;
type Created = { name: string; token: string; watchOnly?: boolean };

const enrollmentOf = ({ name, token, watchOnly }: Created): NewToken => ({
  kind: watchOnly === true ? "watch-only token" : "enrollment token",
  name,
  token,
});

const TOKENS = [["tokens"]] as const;

/** The API rejects empty values, so an empty field is omitted. */
const optionalText = (form: FormData, name: string): Record<string, string> => {
  const text = textOf(form, name);
  return text === "" ? {} : { [name]: text };
};
const optionalTime = (form: FormData, name: string): Record<string, string> => {
  const text = textOf(form, name);
  return text === "" ? {} : { [name]: new Date(text).toISOString() };
};
const flag = (option: string, value: string | undefined): string =>
  value === undefined ? "" : ` --${option} ${quoted(value)}`;

function rightsFlags(form: FormData): string {
  const { role, fleetRoles = [] } = rightsIn(form);
  const limited = fleetRoles.map((it) => flag("fleet-role", `${it.role}=${it.fleets.join(",")}`));
  return (role === undefined ? "" : ` --role ${role}`) + limited.join("");
}

export const createApiToken = (me: string, onCreated: OnCreated): Action => ({
  name: "create-api",
  verb: "Create token",
  title: "Create an API token",
  effect:
    "Anyone who has the token can use the API with its role, and counts as its owner in the audit log and in approvals. The token is shown only once.",
  undoHint: "You can revoke it at any time.",
  call: "POST /tokens/api",
  reason: "none",
  fields: (
    <>
      <label>
        Name
        <input {...TOKEN_NAME_FIELD} required />
      </label>
      <RightsFields />
      <label>
        Owner (default: {me})
        <input name="owner" type="text" autoComplete="off" spellCheck={false} maxLength={100} />
      </label>
      {untilField("expiresAt", "Expires (optional)")}
    </>
  ),
  command: (form) =>
    `myrctl tokens create api ${textOf(form, "name")}${rightsFlags(form)}${flag("owner", optionalText(form, "owner")["owner"])}${flag("expires-at", optionalTime(form, "expiresAt")["expiresAt"])}`,
  send: async (form, key) => {
    const body = {
      name: textOf(form, "name"),
      ...rightsIn(form),
      ...optionalText(form, "owner"),
      ...optionalTime(form, "expiresAt"),
    };
    const { name, token, owner } = await sendChange<Created & { owner: string }>("POST", "/tokens/api", body, key);
    onCreated({ kind: "API token", name, token, owner });
    return `Created ${name}`;
  },
  invalidates: TOKENS,
});

export const createEnrollmentToken = (onCreated: OnCreated): Action => ({
  name: "create-enrollment",
  verb: "Create token",
  title: "Create an enrollment token",
  effect: "Hosts can connect with the token. The token is shown only once.",
  undoHint: "Revoking it disconnects those hosts.",
  call: "POST /tokens/enrollment",
  reason: "none",
  fields: (
    <>
      <label>
        Name
        <input {...TOKEN_NAME_FIELD} required />
      </label>
      <label>
        Labels (optional, one key=value per line)
        <textarea name="labels" rows={3} spellCheck={false} />
      </label>
      <FleetsField />
      <label className="check">
        <input name="watchOnly" type="checkbox" />
        Watch-only: its collectors are listed, and never managed
      </label>
      {untilField("expiresAt", "Expires (optional)")}
    </>
  ),
  send: async (form, key) => {
    const body = {
      name: textOf(form, "name"),
      labels: parseLabels(textOf(form, "labels")),
      fleets: fleetsIn(form),
      ...(form.has("watchOnly") && { watchOnly: true }),
      ...optionalTime(form, "expiresAt"),
    };
    const created = await sendChange<Created>("POST", "/tokens/enrollment", body, key);
    onCreated(enrollmentOf(created));
    return `Created ${created.name}`;
  },
  invalidates: TOKENS,
});

export const rotateToken = ({ id, name: current }: EnrollmentToken, onCreated: OnCreated): Action => ({
  name: `rotate-${id}`,
  verb: "Rotate",
  title: `Rotate ${current}`,
  effect: "Creates a replacement token. Hosts that switch to it keep their identity.",
  undoHint: `${current} stays valid until it expires or is revoked.`,
  call: "POST /tokens/enrollment/{id}/rotate",
  reason: "none",
  fields: (
    <>
      <label>
        New name (default: the next number)
        <input {...TOKEN_NAME_FIELD} />
      </label>
      {untilField("endsAt", `Expiry of ${current} (optional)`)}
    </>
  ),
  command: (form) =>
    `myrctl tokens rotate ${current}${flag("name", optionalText(form, "name")["name"])}${flag("ends-at", optionalTime(form, "endsAt")["endsAt"])}`,
  send: async (form, key) => {
    const body = { ...optionalText(form, "name"), ...optionalTime(form, "endsAt") };
    const created = await sendChange<Created>("POST", `/tokens/enrollment/${id}/rotate`, body, key);
    onCreated(enrollmentOf(created));
    return `Created ${created.name}`;
  },
  invalidates: TOKENS,
});

export function closeOrReopenToken({ id, name, closedAt }: EnrollmentToken): Action {
  const [path, verb, effect] =
    closedAt === null
      ? (["close", "Close to new hosts", "Refuses new hosts, including new pods and machines from an image."] as const)
      : (["reopen", "Reopen", "New hosts can enroll with the token again."] as const);
  return {
    name: `closing-${id}`,
    verb,
    title: `${verb}: ${name}`,
    effect,
    undoHint: "Enrolled hosts stay connected.",
    call: `POST /tokens/enrollment/{id}/${path}`,
    reason: "none",
    command: () => `myrctl tokens ${path} ${name}`,
    send: async (_form, key) => {
      await sendChange("POST", `/tokens/enrollment/${id}/${path}`, undefined, key);
      return closedAt === null ? "Closed" : "Reopened";
    },
    invalidates: TOKENS,
  };
}

const REVOKE_EFFECTS = {
  api: "The server refuses the token from its next request, and ends the browser sessions that it opened.",
  enrollment:
    "Hosts that enrolled with this token are disconnected and refused, even with their own credential. To stop only new hosts, close the token.",
} as const;
export const revokeToken = (
  kind: keyof typeof REVOKE_EFFECTS,
  { id, name, hosts }: Pick<ApiToken, "id" | "name"> & { hosts?: number },
): Action => ({
  name: `revoke-${id}`,
  verb: "Revoke",
  title: `Revoke ${name}`,
  effect: `${hosts === undefined ? "" : `Cuts off ${plural(hosts, "host")}. `}${REVOKE_EFFECTS[kind]}`,
  undoHint: "This cannot be undone.",
  call: "DELETE /tokens/{kind}/{id}",
  reason: "none",
  danger: true,
  ...(kind === "api" && { fields: <CreatedTokensField id={id} /> }),
  command: (form) => `myrctl tokens revoke ${kind} ${id}${flag("created", optionalText(form, "created")["created"])}`,
  send: async (form, key) => {
    const created = textOf(form, "created");
    const path = `/tokens/${kind}/${id}${created === "" ? "" : `?created=${created}`}`;
    const answer = await sendChange<Partial<Revocation> & { changed: boolean }>("DELETE", path, undefined, key);
    const { changed, alsoRevoked = [], kept = [] } = answer;
    const also = alsoRevoked.length === 0 ? "" : `, with ${tokenNames(alsoRevoked)}`;
    const more = kept.length === 0 ? "" : `. ${describeKept(kept).join(" ")}`;
    return `${changed ? "Revoked" : "Already revoked"}${also}${more}`;
  },
  invalidates: [...TOKENS, ["sessions"]],
});

export const endSession = ({ id, principal, mine }: Session): Action => ({
  name: `end-${id}`,
  verb: "End session",
  title: `End the session of ${principal}`,
  effect: mine
    ? "This is your own session, so you will be signed out."
    : "The server refuses this session from its next request.",
  undoHint: "The user can sign in again.",
  call: "DELETE /sessions/{id}",
  reason: "none",
  danger: true,
  command: () => `myrctl sessions end ${id}`,
  send: async (_form, key) => {
    await sendChange("DELETE", `/sessions/${id}`, undefined, key);
    return "Session ended";
  },
  invalidates: [["sessions"]],
});

export const denyCertificate: Action = {
  name: "deny",
  verb: "Deny certificate",
  title: "Deny client certificates",
  effect: "Agents whose certificate has this subject are disconnected and refused.",
  undoHint: "You can allow the subject again.",
  call: "POST /tokens/certificates",
  reason: "required",
  danger: true,
  fields: (
    <label>
      Subject (the common name or, without one, the first alternative name)
      <input name="subject" type="text" autoComplete="off" spellCheck={false} maxLength={200} required />
    </label>
  ),
  command: (form) =>
    `myrctl tokens deny-certificate ${quoted(textOf(form, "subject"))} --reason ${quoted(textOf(form, "reason"))}`,
  send: async (form, key) => {
    const body = { subject: textOf(form, "subject"), reason: textOf(form, "reason") };
    const { changed } = await sendChange<{ changed: boolean }>("POST", "/tokens/certificates", body, key);
    return changed ? `Denied ${body.subject}` : `${body.subject} was already denied`;
  },
  invalidates: TOKENS,
};

export const allowCertificate = ({ subject }: DeniedCertificate): Action => ({
  name: `allow-${subject}`,
  verb: "Allow",
  title: `Allow ${subject} again`,
  effect: "Agents whose certificate has this subject can connect again.",
  undoHint: "You can deny the subject again.",
  call: "DELETE /tokens/certificates/{subject}",
  reason: "none",
  command: () => `myrctl tokens allow-certificate ${quoted(subject)}`,
  send: async (_form, key) => {
    await sendChange("DELETE", `/tokens/certificates/${encodeURIComponent(subject)}`, undefined, key);
    return "Allowed";
  },
  invalidates: TOKENS,
});

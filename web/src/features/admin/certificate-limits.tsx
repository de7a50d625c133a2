/** The fleets that client certificates are limited to. */
import { useQuery } from "@tanstack/react-query";
import { sendChange } from "../../api/api.ts";
import { number } from "../../format/counts.ts";
import { quoted, textOf, type Action } from "../../ui/action-dialog.tsx";
import { ActionButton } from "../../ui/actions.tsx";
import { DataTable, type Column } from "../../ui/data-table.tsx";
import { Empty } from "../../ui/empty.tsx";
import { Read } from "../../ui/read.tsx";
import { Section } from "../../ui/section.tsx";
import { Since } from "../../ui/time.tsx";
import { fleetsIn } from "./rights-fields.tsx";
import { UserLink } from "./token-lists.tsx";
import { readCertificateLimits, type CertificateLimit } from "./token-queries.ts";
import css from "./tokens.module.css";

const limit: Action = {
  name: "limit",
  verb: "Set limit",
  title: "Limit client certificates to fleets",
  effect: "Hosts whose certificate matches can join only these fleets. They leave other fleets and keep running.",
  undoHint: "You can change or remove the limit.",
  call: "POST /tokens/certificate-limits",
  reason: "none",
  fields: (
    <>
      <label>
        Subject or pattern (* alone covers all other subjects)
        <input name="subject" type="text" autoComplete="off" spellCheck={false} maxLength={200} required />
      </label>
      <label>
        Fleets (leave empty to allow none)
        <input name="fleets" type="text" autoComplete="off" spellCheck={false} placeholder="web, payments-*" />
      </label>
    </>
  ),
  command: (form) => {
    const fleets = fleetsIn(form)?.join(",") ?? "";
    const option = fleets === "" ? "--none" : `--fleet ${quoted(fleets)}`;
    return `myrctl tokens limit-certificate ${quoted(textOf(form, "subject"))} ${option}`;
  },
  send: async (form, key) => {
    const body = { subject: textOf(form, "subject"), fleets: fleetsIn(form) ?? [] };
    await sendChange("POST", "/tokens/certificate-limits", body, key);
    return `Limited ${body.subject}`;
  },
  invalidates: [["tokens"]],
};

const remove = ({ subject }: CertificateLimit): Action => ({
  name: `unlimit-${subject}`,
  verb: "Remove",
  title: `Remove the limit of ${subject}`,
  effect:
    "Its hosts get the next limit that matches. Without one, they can join any fleet, unless it belongs to a team.",
  undoHint: "You can set the limit again.",
  call: "DELETE /tokens/certificate-limits/{subject}",
  reason: "none",
  command: () => `myrctl tokens unlimit-certificate ${quoted(subject)}`,
  send: async (_form, key) => {
    await sendChange("DELETE", `/tokens/certificate-limits/${encodeURIComponent(subject)}`, undefined, key);
    return "Removed";
  },
  invalidates: [["tokens"]],
});

const COLUMNS: readonly Column<CertificateLimit>[] = [
  { title: "Subject", cell: ({ subject }) => <strong className="break">{subject}</strong> },
  { title: "Fleets", cell: ({ fleets }) => <span className="break">{fleets.join(", ") || "No fleet"}</span> },
  { title: "Hosts", cell: ({ hosts }) => number(hosts) },
  {
    title: "Set",
    cell: ({ setAt, setBy }) => (
      <>
        <Since at={setAt} /> by <UserLink name={setBy} />
      </>
    ),
  },
  {
    title: "Actions",
    cell: (it) => (
      <span className={css.row}>
        <ActionButton quiet bare action={remove(it)} />
      </span>
    ),
  },
];

export function CertificateLimits() {
  const query = useQuery(readCertificateLimits);
  return (
    <Section id="limits" title="Fleet limits" aside={<ActionButton action={limit} />}>
      <Read query={query} what="fleet limits">
        {(limits) =>
          limits.length === 0 ? (
            <Empty title="No limits">
              Without teams, a host with a client certificate can join any fleet that selects it.
            </Empty>
          ) : (
            <DataTable caption="Fleet limits" columns={COLUMNS} rows={limits} keyOf={({ subject }) => subject} />
          )
        }
      </Read>
    </Section>
  );
}

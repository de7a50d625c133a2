/** What a rollback would do. A preview that is slow or fails never blocks the rollback. */
import { useQuery } from "@tanstack/react-query";
import { number, plural } from "../../../format/counts.ts";
import { Callout } from "../../../ui/callout.tsx";
import { Read } from "../../../ui/read.tsx";
import { SiblingFleets } from "../../commits/sibling-fleets.tsx";
import { readRollbackPreview, type Preview } from "../reads-rollout.ts";
import css from "./controls.module.css";

export function RollbackPreview({ path }: { path: string }) {
  const query = useQuery(readRollbackPreview(path));
  return (
    <section aria-label="Preview" className={css.part}>
      <Read query={query} what="preview">
        {(preview) => preview.allowed && <Outcome preview={preview} />}
      </Read>
    </section>
  );
}

const shownName = (rollout: string): string => rollout.replace("/", " #");

const Outcome = ({ preview: { rollout, commit, undoes, groups, siblings } }: { preview: Preview }) => (
  <>
    <p>
      Undoes <strong>{shownName(rollout ?? "")}</strong>.
      {commit !== null && ` The fleet's last known good state before it is commit ${commit.slice(0, 7)}.`}
      {groups.length === 0 && " No host has the change now."}
    </p>
    {undoes.length > 0 && (
      <Callout tone="wait" title={`Also stops or undoes ${plural(undoes.length, "newer rollout")}`}>
        {undoes.map(shownName).join(", ")}
      </Callout>
    )}
    <SiblingFleets siblings={siblings} />
    {groups.map((group) => (
      <Group key={`${group.message} ${group.hostNames.join()}`} group={group} />
    ))}
  </>
);

function Group({ group }: { group: Preview["groups"][number] }) {
  const { count, hostNames, message, obstacle, isUncertain } = group;
  const returning = isUncertain ? (["wait", "May not return"] as const) : (["idle", "Will return"] as const);
  const [tone, title] = obstacle === null ? returning : (["fail", "Cannot return"] as const);
  return (
    <Callout tone={tone} title={title}>
      <p>{message}</p>
      <p className="small break">
        {hostNames.join(", ")}
        {count > hostNames.length && ` and ${number(count - hostNames.length)} more`}
      </p>
    </Callout>
  );
}

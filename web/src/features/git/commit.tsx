/** A commit by its first letters, to be copied whole, with what it says and who wrote it. */
import { shortCommit } from "../overview/needs.ts";
import { Copy } from "../../ui/copy.tsx";

type Props = { commit: string; subject?: string | null; author?: string | null };

export const Commit = ({ commit, subject = null, author = null }: Props) => (
  <>
    <span className="mono">{shortCommit(commit)}</span> <Copy what="commit" text={commit} />
    {subject !== null && ` “${subject}”`}
    {author !== null && ` by ${author}`}
  </>
);

/** The Git page: sync status and issues, history, objects and plan preview. */
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { sendChange } from "../../api/api.ts";
import { readGit } from "../../api/reads.ts";
import { NotFound } from "../../app/error-pages.tsx";
import { useMe } from "../../app/me.ts";
import { mayOpen } from "../../app/permissions.ts";
import { ActionButton } from "../../ui/actions.tsx";
import type { Action } from "../../ui/action-dialog.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { GitCommits } from "./git-commits.tsx";
import { GitIssues } from "./git-issues.tsx";
import { GitObjectList } from "./git-object-list.tsx";
import { GitPreview } from "./git-preview.tsx";
import { GitState } from "./git-state.tsx";

const TABS = [
  ["", "Status"],
  ["history", "History"],
  ["objects", "Objects"],
  ["preview", "Preview"],
] as const;
type Tab = (typeof TABS)[number][0];
const isTab = (text: string): text is Tab => TABS.some(([path]) => path === text);

const CONTENT: Record<Tab, ReactNode> = {
  "": (
    <>
      <GitState />
      <GitIssues />
    </>
  ),
  history: <GitCommits />,
  objects: <GitObjectList />,
  preview: <GitPreview />,
};

const SYNC: Action = {
  name: "sync",
  verb: "Sync now",
  title: "Sync with Git now",
  effect: "Fetches the branch and applies its newest commit if it is valid. A rejected commit is validated again.",
  undoHint: "The next poll would do the same. To undo a commit, revert it in Git.",
  call: "POST /gitops/sync",
  reason: "none",
  command: () => "myrctl gitops sync",
  send: async (_form, key) => {
    const { note } = await sendChange<{ note: string }>("POST", "/gitops/sync", undefined, key);
    return `Sync ${note}`;
  },
  invalidates: [["gitops"]],
};

export function Git() {
  const { tab = "" } = useParams();
  const me = useMe();
  const hasRepository = useQuery(readGit).data?.configured !== false;
  if (!isTab(tab)) return <NotFound />;
  return (
    <>
      <PageHead name="Git" actions={hasRepository && <ActionButton action={SYNC} />} />
      <Tabs label="Git views" base="/git" tabs={TABS.filter(([path]) => mayOpen(me, `/git/${path}`))} />
      {CONTENT[tab]}
    </>
  );
}

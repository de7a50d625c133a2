/** The repository: whether its newest commit is in force and what is wrong with it, what was in force, what it holds, a plan. */
import { useParams } from "react-router";
import { GitCommits } from "./git-commits.tsx";
import { GitIssues } from "./git-issues.tsx";
import { GitObjectList } from "./git-object-list.tsx";
import { GitPreview } from "./git-preview.tsx";
import { GitState } from "./git-state.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { NoPage } from "../../app/error-pages.tsx";

const TABS = [
  ["", "Status and issues"],
  ["history", "History"],
  ["objects", "Objects"],
  ["preview", "Preview"],
] as const;
type Tab = (typeof TABS)[number][0];
const isTab = (text: string): text is Tab => TABS.some(([path]) => path === text);

const PARTS: Record<Tab, React.ReactNode> = {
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

export function Git() {
  const { tab = "" } = useParams();
  if (!isTab(tab)) return <NoPage />;
  return (
    <>
      <PageHead name="Git" />
      <Tabs label="Parts of Git" base="/git" tabs={TABS} />
      {PARTS[tab]}
    </>
  );
}

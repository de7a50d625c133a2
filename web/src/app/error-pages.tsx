/** Where no page is, and where one broke: what happened, what it means, what to do. */
import { isRouteErrorResponse, Link, useLocation, useRouteError } from "react-router";
import { PageHead } from "../ui/page-head.tsx";
import { Copy } from "../ui/copy.tsx";

export function NoPage() {
  const { pathname } = useLocation();
  return (
    <>
      <PageHead name="No such page" />
      <p>
        There is nothing at <span className="mono break">{pathname}</span>. <Link to="/">Overview</Link>
      </p>
    </>
  );
}

/** A page that broke, or whose file is gone because the server was updated. Nothing on the server is touched by it. */
export function BrokenPage() {
  const error = useRouteError();
  const text = isRouteErrorResponse(error) ? error.statusText : error instanceof Error ? error.message : String(error);
  return (
    <main style={{ padding: 24 }}>
      <h1>This page could not be shown</h1>
      <p>{text} Rollouts go on without it. If Myriarch was just updated, reloading gets its new pages.</p>
      <p>
        <button type="button" className="primary" onClick={() => location.reload()}>
          Reload
        </button>{" "}
        <Copy what="error" text={error instanceof Error ? (error.stack ?? text) : text} />
      </p>
    </main>
  );
}

/**
 * The web UI. To add a page:
 *
 * 1. Define its queries with `queryOptions`, using the types in `api/api-types.ts`. The first element of a query key must
 *    appear in `api/stream/topics.ts`, which lists the events that refetch it.
 * 2. Write `features/<feature>/<name>-page.tsx`. Start with `<PageHead>`, and wrap each query in `<Read>`, which handles
 *    loading, errors and stale data. Put logic in pure modules with unit tests.
 * 3. Add a lazy route to `PAGES` below, and a link to `app/navigation.tsx`.
 * 4. Build from `ui/`: `Card`, `Stats`, `Callout`, `Empty`, `ShareBar`, `TimeChart`, `CodeView`, `DiffView`, `DataTable`,
 *    `Badge`, `Actions` and `Dialog`. Show identifiers through `labelOf`, and add new states to `format/status.ts`.
 *    Other styles go in a CSS module next to the page, and use only `css/tokens.css` and `data-tone`.
 * 5. Call `walkPage` in a test in `test/browser`. It checks both themes, phone widths and accessibility.
 *    `npm run build` checks the page's size.
 *
 * A page puts the answer first, has at most one primary button, and never uses color as the only signal. It shows only what
 * the server has confirmed: unknown is never zero or healthy, and a capped list says so.
 */
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { createBrowserRouter, type RouteObject } from "react-router";
import { RouterProvider } from "react-router/dom";
import { queries } from "./api/live.ts";
import { FrameError, NotFound, PageError } from "./app/error-pages.tsx";
import { Frame } from "./app/frame.tsx";
import { pathOfHashLink } from "./app/hash-links.ts";
import { markInvisibleText } from "./app/mark-invisible.ts";
import { applyTheme } from "./app/settings.ts";
import "./css/tokens.css";
import "./css/base.css";

const PAGES: RouteObject[] = [
  {
    path: "/",
    lazy: async () => ({ Component: (await import("./features/overview/overview-page.tsx")).Overview }),
  },
  {
    path: "/rollouts",
    lazy: async () => ({ Component: (await import("./features/rollouts/rollouts-page.tsx")).Rollouts }),
  },
  {
    path: "/rollouts/:fleet/:n",
    lazy: async () => ({ Component: (await import("./features/rollouts/rollout-page.tsx")).RolloutView }),
  },
  {
    path: "/rollouts/:fleet/:n/targets/:host",
    lazy: async () => ({ Component: (await import("./features/targets/target-page.tsx")).TargetView }),
  },
  {
    path: "/fleets",
    lazy: async () => ({ Component: (await import("./features/fleets/fleets-page.tsx")).Fleets }),
  },
  {
    path: "/fleets/:name/:tab?",
    lazy: async () => ({ Component: (await import("./features/fleets/fleet-page.tsx")).FleetView }),
  },
  {
    path: "/agents",
    lazy: async () => ({ Component: (await import("./features/agents/hosts-page.tsx")).HostsPage }),
  },
  {
    path: "/agents/:uid/:tab?",
    lazy: async () => ({ Component: (await import("./features/agents/host-page.tsx")).HostPage }),
  },
  {
    path: "/watched",
    lazy: async () => ({ Component: (await import("./features/watched/watched-page.tsx")).WatchedPage }),
  },
  {
    path: "/artifacts",
    lazy: async () => ({ Component: (await import("./features/artifacts/artifacts-page.tsx")).Artifacts }),
  },
  {
    path: "/artifacts/:distribution/:version",
    lazy: async () => ({ Component: (await import("./features/artifacts/release-page.tsx")).ReleaseView }),
  },
  {
    path: "/depots",
    lazy: async () => ({ Component: (await import("./features/artifacts/depots-page.tsx")).Depots }),
  },
  {
    path: "/depots/:nodeId",
    lazy: async () => ({ Component: (await import("./features/artifacts/depot-page.tsx")).DepotView }),
  },
  {
    path: "/notices",
    lazy: async () => ({ Component: (await import("./features/overview/notices-page.tsx")).Notices }),
  },
  {
    path: "/commits/:commit",
    lazy: async () => ({ Component: (await import("./features/commits/commit-page.tsx")).CommitPage }),
  },
  { path: "/git/:tab?", lazy: async () => ({ Component: (await import("./features/git/git-page.tsx")).Git }) },
  {
    path: "/git/objects/:kind/:name",
    lazy: async () => ({ Component: (await import("./features/git/git-object-page.tsx")).GitObjectView }),
  },
  {
    path: "/notifications",
    lazy: async () => ({ Component: (await import("./features/overview/notifications-page.tsx")).Notifications }),
  },
  { path: "/audit", lazy: async () => ({ Component: (await import("./features/audit/audit-page.tsx")).Audit }) },
  {
    path: "/tokens/:tab?",
    lazy: async () => ({ Component: (await import("./features/admin/tokens-page.tsx")).Tokens }),
  },
  {
    path: "/system",
    lazy: async () => ({ Component: (await import("./features/system/system-page.tsx")).SystemView }),
  },
  { path: "*", Component: NotFound },
];
const ROUTES: RouteObject[] = [
  {
    Component: Frame,
    ErrorBoundary: FrameError,
    HydrateFallback: () => null,
    children: [{ ErrorBoundary: PageError, children: PAGES }],
  },
];

function followHashLink(): void {
  const path = pathOfHashLink(location);
  if (path !== null) void router.navigate(path, { replace: true });
}
const router = createBrowserRouter(ROUTES);
followHashLink();
addEventListener("hashchange", followHashLink);

applyTheme();
markInvisibleText();
const root = document.getElementById("root");
if (root === null) throw new Error("index.html has no element with the id root");
createRoot(root).render(
  <StrictMode>
    <QueryClientProvider client={queries}>
      <RouterProvider router={router} />
    </QueryClientProvider>
  </StrictMode>,
);

/** The frame of every page: top bar, navigation and banners. Without a session, it shows the sign-in page instead. */
import { useQuery } from "@tanstack/react-query";
import { Menu } from "lucide-react";
import { useEffect, useRef } from "react";
import { Link, Outlet, ScrollRestoration, useLocation } from "react-router";
import { announcement } from "./announce.ts";
import { problemOf } from "../api/api.ts";
import { useNow } from "./clock.ts";
import { isListening, startLive } from "../api/live.ts";
import { SignIn } from "./sign-in-page.tsx";
import { useNarrow } from "./media.ts";
import { readMe } from "../api/reads.ts";
import { zoneChoice } from "./settings.ts";
import { useStore } from "./store.ts";
import { zoneName } from "../format/time.ts";
import { Banners } from "./banners.tsx";
import { AddHostDialogSlot } from "../features/enroll/add-host.tsx";
import { FreezeBanner, FreezeButton } from "../features/fleets/freezes.tsx";
import { KeyHelp } from "./key-help.tsx";
import { LiveState } from "./live-state.tsx";
import { MeContext, useMe } from "./me.ts";
import { LoadError } from "../ui/read.tsx";
import { Navigation } from "./navigation.tsx";
import { UserMenu } from "./user-menu.tsx";
import { Search } from "./search.tsx";
import css from "./frame.module.css";
import { mayOpen } from "./permissions.ts";
import { PageHead } from "../ui/page-head.tsx";

export function Frame() {
  const me = useQuery(readMe);
  const signedIn = me.data !== undefined;
  useEffect(() => {
    if (signedIn) startLive();
  }, [signedIn]);
  if (me.data !== undefined)
    return (
      <MeContext value={me.data}>
        <Layout />
      </MeContext>
    );
  if (me.error === null) return null;
  if (problemOf(me.error).status === 401) return <SignIn />;
  return <Unreachable error={me.error} retry={() => void me.refetch()} />;
}

/** Shown when loading the user fails for any reason other than a missing session. */
function Unreachable({ error, retry }: { error: Error; retry: () => void }) {
  useEffect(() => {
    const timer = setInterval(retry, 5_000);
    return () => clearInterval(timer);
  }, [retry]);
  return (
    <main className={css.alone}>
      <h1>Myriarch</h1>
      <LoadError error={error} what="web UI" retry={retry} />
      <p className="muted">Retrying every 5 seconds.</p>
    </main>
  );
}

function Layout() {
  const ready = useStore(isListening);
  const narrow = useNarrow();
  return (
    <div className={css.page}>
      <a className={css.skip} href="#main">
        Skip to content
      </a>
      <header className={css.top}>
        <MenuButton />
        <Link to="/" className={css.product} aria-label="Myriarch">
          <img src="/icon.svg" alt="" width={24} height={24} />
          <span>Myriarch</span>
        </Link>
        {!narrow && <Search hasKey />}
        <LiveState />
        <div className={css.end}>
          {!narrow && <FreezeButton />}
          <ZoneSwitch />
          <UserMenu />
        </div>
      </header>
      <nav className={css.sidebar} aria-label="Pages">
        <Navigation />
      </nav>
      <div className={css.body}>
        <FreezeBanner />
        <Banners />
        <main id="main" tabIndex={-1} className={css.main}>
          {ready && <Page />}
        </main>
      </div>
      <Announcer />
      <KeyHelp />
      <AddHostDialogSlot />
      <ScrollRestoration />
    </div>
  );
}

function Page() {
  const { pathname } = useLocation();
  if (mayOpen(useMe(), pathname)) return <Outlet />;
  const role = pathname.startsWith("/tokens") ? "admin" : "viewer";
  return (
    <>
      <PageHead name="No access" />
      <p>
        This page covers all fleets, so it requires the global {role} role. A fleet role does not count. Ask an admin
        for access.
      </p>
    </>
  );
}

/** Replaces the sidebar on narrow screens. */
function MenuButton() {
  const menu = useRef<HTMLDivElement>(null);
  const narrow = useNarrow();
  const { pathname } = useLocation();
  useEffect(() => menu.current?.hidePopover(), [pathname]);
  return (
    <>
      <button type="button" className={css.menuButton} popoverTarget="menu" aria-label="Menu">
        <Menu size={20} aria-hidden="true" />
      </button>
      <div id="menu" popover="auto" ref={menu} className={css.menu}>
        {narrow && <Search />}
        {narrow && <FreezeButton />}
        <nav aria-label="Menu">
          <Navigation />
        </nav>
      </div>
    </>
  );
}

function ZoneSwitch() {
  const choice = useStore(zoneChoice);
  const localZone = zoneName(useNow(), undefined);
  const narrow = useNarrow();
  return (
    <select
      className={css.zone}
      aria-label="Time zone"
      value={choice}
      onChange={({ target }) => zoneChoice.set(target.value === "utc" ? "utc" : "local")}
    >
      <option value="local">{narrow ? localZone : `Local (${localZone})`}</option>
      <option value="utc">UTC</option>
    </select>
  );
}

function Announcer() {
  const text = useStore(announcement);
  return (
    <p className="visually-hidden" role="status" aria-live="polite">
      {text}
    </p>
  );
}

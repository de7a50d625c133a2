/**
 * The search of the frame: everything that has a page, by name. `/` goes to it; arrows move through what it found, Escape
 * closes it. What was found are links, so that opening one in another tab works.
 */
import { useQuery } from "@tanstack/react-query";
import { useDeferredValue, useEffect, useId, useRef, useState, type KeyboardEvent } from "react";
import { Link, useLocation, useNavigate } from "react-router";
import { problemOf } from "../api/api.ts";
import { useKey } from "./keys.ts";
import { readSearch, type Found } from "../features/fleets/reads-fleets.ts";
import { linkOf } from "../features/overview/search-links.ts";
import css from "./search.module.css";

const PAUSE_MS = 150;

/** `hasKey`: whether `/` goes to this one. */
export function Search({ hasKey = false }: { hasKey?: boolean }) {
  const whole = useRef<HTMLDivElement>(null);
  const [text, setText] = useState("");
  const [isOpen, setIsOpen] = useState(false);
  const { key } = useLocation();
  const navigate = useNavigate();
  const panel = useId();
  const asked = usePaused(useDeferredValue(text.trim()));
  const query = useQuery({ ...readSearch(asked), enabled: asked !== "" && isOpen });
  const field = (): HTMLInputElement | null => whole.current?.querySelector("input") ?? null;
  useEffect(() => setIsOpen(false), [key]);
  useKey("/", () => {
    if (hasKey) field()?.focus();
  });
  const onKeyDown = (event: KeyboardEvent): void => {
    const all = Array.from(whole.current?.querySelectorAll<HTMLElement>("input, a") ?? []);
    const at = all.findIndex((it) => it === document.activeElement);
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step !== 0) {
      all[Math.min(all.length - 1, Math.max(0, at + step))]?.focus();
      event.preventDefault();
    } else if (event.key === "Escape") {
      setIsOpen(false);
      field()?.focus();
    } else if (event.key === "Enter" && at === 0) {
      const first = query.isPlaceholderData || asked !== text.trim() ? undefined : query.data?.items[0];
      if (first !== undefined) void navigate(linkOf(first));
      event.preventDefault();
    }
  };
  return (
    <div
      ref={whole}
      role="search"
      className={css.search}
      onKeyDown={onKeyDown}
      onBlur={({ relatedTarget }) => {
        if (!whole.current?.contains(relatedTarget)) setIsOpen(false);
      }}
    >
      <input
        type="search"
        aria-label="Search"
        aria-controls={panel}
        placeholder={hasKey ? "Search  /" : "Search"}
        autoComplete="off"
        spellCheck={false}
        value={text}
        onFocus={() => setIsOpen(true)}
        onChange={({ target }) => {
          setText(target.value);
          setIsOpen(true);
        }}
      />
      <div id={panel} className={isOpen && asked !== "" ? css.panel : undefined} role="status">
        {isOpen && asked !== "" && <Results text={asked} query={query} />}
      </div>
    </div>
  );
}

/** The value once typing has paused. */
function usePaused(value: string): string {
  const [paused, setPaused] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setPaused(value), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return paused;
}

type Query = { data: { items: Found[]; more: string[] } | undefined; error: Error | null; isPlaceholderData: boolean };

function Results({ text, query: { data, error, isPlaceholderData } }: { text: string; query: Query }) {
  if (error !== null)
    return (
      <p>
        The search could not be made ({problemOf(error).code}): {problemOf(error).message}.
      </p>
    );
  if (data === undefined || isPlaceholderData) return <p className="muted">Searching…</p>;
  if (data.items.length === 0)
    return <p>Nothing has “{text}” in its name: no fleet, rollout, host, release, depot or commit.</p>;
  return (
    <>
      <ul>
        {data.items.map((it) => (
          <li key={`${it.kind} ${it.id}`}>
            <Link to={linkOf(it)}>
              <span className={css.kind}>{it.kind}</span>
              <span className={css.title}>{it.title}</span>
              {it.detail !== "" && <span className={css.detail}>{it.detail}</span>}
            </Link>
          </li>
        ))}
      </ul>
      {data.more.length > 0 && (
        <p className="muted">There are more of: {data.more.join(", ")}. Type more of the name.</p>
      )}
    </>
  );
}

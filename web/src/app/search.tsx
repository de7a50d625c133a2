/** Searches all objects by name. `/` focuses the field, arrows move through the results, and Escape closes them. */
import { queryOptions, useQuery } from "@tanstack/react-query";
import { Search as SearchIcon } from "lucide-react";
import { useDeferredValue, useEffect, useId, useRef, useState, type KeyboardEvent } from "react";
import { Link, useLocation, useNavigate } from "react-router";
import { get, problemOf } from "../api/api.ts";
import type { SearchHit, SearchResult } from "../api/api-types.ts";
import { labelOf } from "../format/labels.ts";
import { useKey } from "./keys.ts";
import { linkOf } from "./search-links.ts";
import css from "./search.module.css";

const DEBOUNCE_MS = 150;

const readSearch = (text: string) =>
  queryOptions({
    queryKey: ["search", text],
    staleTime: 0,
    queryFn: ({ signal }) => get<SearchResult>(`/search?${new URLSearchParams({ q: text })}`, signal),
  });

/** `hasKey`: whether `/` focuses this field. */
export function Search({ hasKey = false }: { hasKey?: boolean }) {
  const root = useRef<HTMLDivElement>(null);
  const [text, setText] = useState("");
  const [isOpen, setIsOpen] = useState(false);
  const { key } = useLocation();
  const navigate = useNavigate();
  const panel = useId();
  const term = useDebounced(useDeferredValue(text.trim()));
  const query = useQuery({ ...readSearch(term), enabled: term !== "" && isOpen });
  // Hide results for earlier input. They could be replaced while focused, or be opened by mistake.
  const current = term === text.trim() ? query.data : undefined;
  const field = (): HTMLInputElement | null => root.current?.querySelector("input") ?? null;
  useEffect(() => setIsOpen(false), [key]);
  useKey("/", () => (hasKey ? field()?.focus() : undefined));
  const onKeyDown = (event: KeyboardEvent): void => {
    const all = Array.from(root.current?.querySelectorAll<HTMLElement>("input, a") ?? []);
    const at = all.findIndex((it) => it === document.activeElement);
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step !== 0) {
      all[Math.min(all.length - 1, Math.max(0, at + step))]?.focus();
      event.preventDefault();
    } else if (event.key === "Escape") {
      field()?.focus();
      setIsOpen(false);
    } else if (event.key === "Enter" && at === 0) {
      const first = current?.items[0];
      if (first !== undefined) void navigate(linkOf(first));
      event.preventDefault();
    }
  };
  return (
    <div
      ref={root}
      role="search"
      className={css.search}
      onKeyDown={onKeyDown}
      onBlur={({ relatedTarget }) => {
        if (!root.current?.contains(relatedTarget)) setIsOpen(false);
      }}
    >
      <SearchIcon size={15} aria-hidden="true" />
      <input
        type="search"
        aria-label="Search"
        aria-controls={panel}
        placeholder={hasKey ? "Search fleets, hosts, rollouts…" : "Search"}
        autoComplete="off"
        spellCheck={false}
        value={text}
        onFocus={() => setIsOpen(true)}
        onChange={({ target }) => {
          setText(target.value);
          setIsOpen(true);
        }}
      />
      <div id={panel} className={isOpen && term !== "" ? css.panel : undefined} role="status">
        {isOpen && term !== "" && <Results text={term} data={current} error={query.error} />}
      </div>
    </div>
  );
}

function useDebounced(value: string): string {
  const [debounced, setDebounced] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(value), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return debounced;
}

/** The detail of a rollout starts with its state. */
const detailOf = ({ kind, detail }: SearchHit): string =>
  kind === "rollout" ? detail.replace(/^\w+/, labelOf) : detail;

type ResultsProps = { text: string; data: SearchResult | undefined; error: Error | null };

function Results({ text, data, error }: ResultsProps) {
  if (error !== null)
    return (
      <p>
        Search failed: {problemOf(error).message} ({problemOf(error).code}).
      </p>
    );
  if (data === undefined) return <p className="muted">Searching…</p>;
  if (data.items.length === 0) return <p>No fleet, rollout, host, release, depot or commit matches “{text}”.</p>;
  return (
    <>
      <ul>
        {data.items.map((it) => (
          <li key={`${it.kind} ${it.id}`}>
            <Link to={linkOf(it)}>
              <span className={css.kind}>{labelOf(it.kind)}</span>
              <span className={css.title}>{it.title}</span>
              {it.detail !== "" && <span className={css.detail}>{detailOf(it)}</span>}
            </Link>
          </li>
        ))}
      </ul>
      {data.more.length > 0 && (
        <p className="muted">
          More {data.more.map((kind) => `${kind}s`).join(", ")} match. Keep typing to narrow the results.
        </p>
      )}
    </>
  );
}

/** A list that shows only its first items until the user expands it. */
import { useState, type ReactElement } from "react";
import { number } from "../../format/counts.ts";
import css from "./watched.module.css";

/** `children` are `li` elements. `what` completes "Show all 12 …". */
export function LimitedList({ first, what, children }: { first: number; what: string; children: ReactElement[] }) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <>
      <ul className={css.list}>{isExpanded ? children : children.slice(0, first)}</ul>
      {children.length > first && (
        <button type="button" className="quiet" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? `Show fewer ${what}` : `Show all ${number(children.length)} ${what}`}
        </button>
      )}
    </>
  );
}

/** A labeled region of a page. */
import { useId, type ReactNode } from "react";
import { ErrorBoundary } from "./error-boundary.tsx";
import css from "./styles/card.module.css";

type Props = {
  title: ReactNode;
  /** Shown at the end of the heading's line. */
  aside?: ReactNode;
  id?: string;
  /**
   * No padding, for lists, filter bars and code that reach the card's edges. A `DataTable` reaches them without this.
   */
  flush?: boolean;
  children?: ReactNode;
};

export function Card({ title, aside, id, flush = false, children }: Props) {
  const titleId = useId();
  return (
    <section id={id} aria-labelledby={titleId} className={css.card}>
      <div className={css.header}>
        <h2 id={titleId}>{title}</h2>
        <div className={css.aside}>{aside}</div>
      </div>
      <div className={flush ? css.flush : css.body}>
        <ErrorBoundary>{children}</ErrorBoundary>
      </div>
    </section>
  );
}

/** As many columns of cards as fit. */
export const CardGrid = ({ children }: { children: ReactNode }) => <div className={css.grid}>{children}</div>;

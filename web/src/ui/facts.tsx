/** The state of a page's object: one sentence in its colour, and what is to be known beside it. */
import type { ReactNode } from "react";
import { statusOf } from "../format/status.ts";
import css from "./artifacts.module.css";

export { Fact } from "./fact.tsx";

export const StateBox = ({
  state,
  sentence,
  children,
}: {
  state: string;
  sentence: ReactNode;
  children?: ReactNode;
}) => (
  <section aria-label="State" className={css.state} data-tone={statusOf(state).tone}>
    <p className={css.sentence}>{sentence}</p>
    {children !== undefined && children !== false && <dl className={css.facts}>{children}</dl>}
  </section>
);

export const Facts = ({ children }: { children: ReactNode }) => (
  <dl className={`${css.facts ?? ""} ${css.line ?? ""}`}>{children}</dl>
);

/** The state of an object in its colour, and facts beside it: a word and what is so. */
import type { ReactNode } from "react";
import { statusOf } from "../format/status.ts";
import css from "./fleet.module.css";

export const Fact = ({ term, children }: { term: string; children: ReactNode }) => (
  <div>
    <dt>{term}</dt>
    <dd className="break">{children}</dd>
  </div>
);

export const FactList = ({ children }: { children: ReactNode }) => (
  <dl className={`${css.facts ?? ""} ${css.inside ?? ""}`}>{children}</dl>
);

/** `children` are facts. */
export const StatePanel = ({
  state,
  sentence,
  children,
}: {
  state: string;
  sentence: ReactNode;
  children: ReactNode;
}) => (
  <section aria-label="State" className={css.state} data-tone={statusOf(state).tone}>
    <p>{sentence}</p>
    <dl className={css.facts}>{children}</dl>
  </section>
);

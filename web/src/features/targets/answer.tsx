/** The summary at the top of a host's or target's page: the state, its cause, and what happens next. */
import type { ReactNode } from "react";
import type { Target } from "../../api/api-types.ts";
import { statusOf } from "../../format/status.ts";
import { Fact, Facts } from "../../ui/facts.tsx";
import { Until } from "../../ui/time.tsx";
import { ServerText } from "./server-text.tsx";
import css from "./answer.module.css";

/** `state` sets the color. `children` are links or buttons. */
type Props = Pick<Target, "next" | "todo" | "waitsFor"> & {
  state: string;
  heading: ReactNode;
  text: string;
  children?: ReactNode;
};

const WAITS_FOR: Record<Target["waitsFor"], string | null> = {
  host: "The host",
  person: "An operator",
  server: "The server",
  nobody: null,
};

export function Answer({ state, heading, text, next, todo, waitsFor, children }: Props) {
  // Advice already implies that an operator must act.
  const waiter = waitsFor === "person" && todo !== null ? null : WAITS_FOR[waitsFor];
  return (
    <section aria-label="State" className={css.answer} data-tone={statusOf(state).tone}>
      <div className={css.heading}>{heading}</div>
      {text !== "" && <p className={css.text}>{text}</p>}
      {(next !== null || todo !== null || waiter !== null) && (
        <Facts>
          {next !== null && (
            <Fact term="Next">
              <ServerText text={next.what} /> {next.at !== null && <Until at={next.at} />}
            </Fact>
          )}
          {waiter !== null && <Fact term="Waiting for">{waiter}</Fact>}
          {todo !== null && (
            <Fact term="What to do">
              <ServerText text={todo} />
            </Fact>
          )}
        </Facts>
      )}
      {children}
    </section>
  );
}

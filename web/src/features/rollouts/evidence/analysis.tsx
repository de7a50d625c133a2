/** The PromQL checks that have started, with their latest measurements. */
import type { Wave } from "../../../api/api-types.ts";
import { number } from "../../../format/counts.ts";
import { Badge } from "../../../ui/status.tsx";
import { At, Since, Until } from "../../../ui/time.tsx";
import { CHECK_STATES, type Check } from "./verdicts.ts";
import css from "./evidence.module.css";

export const Analysis = ({ waves }: { waves: readonly Wave[] }) => (
  <ul className={css.checks}>
    {waves.flatMap(({ k, name, analysis = [] }) =>
      analysis
        .filter(({ state }) => state !== "pending")
        .map((check) => <CheckResult key={`${k} ${check.name}`} wave={name} check={check} />),
    )}
  </ul>
);

const VALUE = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 6 });
const resultText = ({ value, message }: Check["measurements"][number]): string =>
  value === null ? message : VALUE.format(value);

function CheckResult({ wave, check }: { wave: string; check: Check }) {
  const { name, state, condition, passed, failed, count, nextAt, measurements } = check;
  const last = measurements.at(-1);
  return (
    <li className={css.stack}>
      <div className={css.line}>
        <strong className="break">{name}</strong>
        <span className="muted">Wave {wave}</span>
        <Badge state={CHECK_STATES[state].state} label={CHECK_STATES[state].text} />
      </div>
      <p className="break">
        Needs <code>{condition}</code>.{last !== undefined && ` Last result: ${resultText(last)}.`}{" "}
        <span className="muted">
          {number(passed)} of {number(Math.max(count, passed + failed))} passed
          {failed > 0 && `, ${number(failed)} failed`}
          {last !== undefined && (
            <>
              , last at <Since at={last.at} seconds />
            </>
          )}
          {nextAt !== null && (
            <>
              , next at <Until at={nextAt} />
            </>
          )}
        </span>
      </p>
      <details>
        <summary>Query and latest measurements</summary>
        <div className={css.stack}>
          <pre className={css.query}>{check.query}</pre>
          <p className="muted">Provider: {check.provider}</p>
          <ol className={css.stack}>
            {measurements.toReversed().map((it) => (
              <li key={it.at} className={css.line}>
                <At at={it.at} />
                <Badge state={CHECK_STATES[it.outcome].state} label={CHECK_STATES[it.outcome].text} />
                <span className="break">{it.message === "" ? resultText(it) : it.message}</span>
              </li>
            ))}
          </ol>
        </div>
      </details>
    </li>
  );
}

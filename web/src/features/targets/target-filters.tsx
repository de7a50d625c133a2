/** The grid's legend, which also filters by phase, and the other filters of a rollout's hosts. */
import { useMemo } from "react";
import type { Rollout } from "../../api/api-types.ts";
import { IN_FLIGHT, isPhase, number, PHASES } from "../../format/counts.ts";
import { labelOf } from "../../format/labels.ts";
import { SearchField } from "../../ui/fields/search-field.tsx";
import { Choice, type Option } from "./choice.tsx";
import { countKinds } from "./grid-layout.ts";
import { cutMiddle, phasesText, type FilterName, type Row, type Rows } from "./targets.ts";
import type { SetFilters } from "./url-filters.ts";
import grid from "./host-grid.module.css";
import css from "./list.module.css";

type FilterProps = { params: URLSearchParams; set: SetFilters<FilterName> };

export function Legend({ rows, params, set }: FilterProps & { rows: readonly Row[] }) {
  const counts = useMemo(() => countKinds(rows), [rows]);
  const hasRollbacks = counts.some(({ kind }) => kind.direction === "back");
  return (
    <ul className={grid.legend} aria-label="Hosts by phase">
      {counts.map(({ kind, count }) => {
        const phase = kind.phases.join(",");
        const direction = hasRollbacks ? (kind.direction ?? "") : "";
        const isPressed = params.get("phase") === phase && (params.get("direction") ?? "") === direction;
        return (
          <li key={kind.id}>
            <button
              type="button"
              data-tone={kind.tone}
              aria-pressed={isPressed}
              onClick={() => set(isPressed ? { phase: "", direction: "" } : { phase, direction })}
            >
              <svg className={grid.swatch} viewBox="0 0 10 10" aria-hidden="true">
                <path d={kind.shape} />
              </svg>
              {kind.label} <strong>{number(count)}</strong>
            </button>
          </li>
        );
      })}
    </ul>
  );
}

/** `all`: the unfiltered rows. `isLocal`: filtering needs no request. */
type Props = FilterProps & { rollout: Rollout; all: Rows; causes: ReadonlyMap<string, string>; isLocal: boolean };
const MAX_CAUSE_LENGTH = 48;

export function TargetFilters({ rollout, all: { facets }, causes, isLocal, params, set }: Props) {
  const bind = (name: FilterName) => ({
    value: params.get(name) ?? "",
    set: (value: string) => set({ [name]: value }),
  });
  const phase = params.get("phase") ?? "";
  const phases = PHASES.filter((it) => facets.phase.some(({ value }) => value === it));
  const waves = rollout.waves.map(({ k, name }): Option => [String(k), `${k + 1}: ${name}`]);
  const classes = facets.class.map(({ value }): Option => [value, labelOf(value)]);
  const groups = Array.from(causes, ([key, text]): Option => [key, cutMiddle(text, MAX_CAUSE_LENGTH)]);
  return (
    <div className={css.filters}>
      <SearchField label="Host" isLocal={isLocal} {...bind("host")} />
      <Choice
        label="Phase"
        options={[[IN_FLIGHT.join(","), phasesText(IN_FLIGHT)], ...phases.map((it): Option => [it, labelOf(it)])]}
        value={phase}
        valueLabel={cutMiddle(phasesText(phase.split(",").filter(isPhase)) || phase, 24)}
        set={(value) => set({ phase: value, direction: "" })}
      />
      {waves.length > 0 && <Choice label="Wave" options={[...waves, ["none", "Not in a wave"]]} {...bind("wave")} />}
      {classes.length > 0 && <Choice label="Failure class" options={classes} {...bind("class")} />}
      {groups.length > 0 && <Choice label="Cause" options={groups} {...bind("group")} />}
    </div>
  );
}

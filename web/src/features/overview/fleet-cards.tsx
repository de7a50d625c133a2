/** A card per fleet, the most urgent first. A long list gets a filter and a "Show more" button. */
import { useState } from "react";
import { Link } from "react-router";
import type { Fleet } from "../../api/api-types.ts";
import { number } from "../../format/counts.ts";
import { CardGrid } from "../../ui/card.tsx";
import { Empty } from "../../ui/empty.tsx";
import { Section } from "../../ui/section.tsx";
import { FleetCard } from "../fleets/fleet-card.tsx";
import { useProblems } from "../problems/read-status.ts";
import { rankFleets } from "./overview-model.ts";
import css from "./overview-page.module.css";

const STEP = 12;

export function FleetCards({ fleets }: { fleets: readonly Fleet[] }) {
  const [search, setSearch] = useState("");
  const [limit, setLimit] = useState(STEP);
  const matching = rankFleets(fleets, search, useProblems());
  const filter = (fleets.length > STEP || search !== "") && (
    <input
      type="search"
      aria-label="Filter fleets"
      placeholder="Filter fleets"
      autoComplete="off"
      spellCheck={false}
      value={search}
      onChange={({ target }) => setSearch(target.value)}
    />
  );
  return (
    <Section id="fleets" title="Fleets" aside={filter} plain>
      {matching.length === 0 && <Empty title="No fleet matches the filter" />}
      <CardGrid>
        {matching.slice(0, limit).map((fleet) => (
          <FleetCard key={fleet.name} fleet={fleet} />
        ))}
      </CardGrid>
      {matching.length > limit && (
        <p className={css.more}>
          <span className="muted">
            Showing {number(limit)} of {number(matching.length)} fleets, the most urgent first.
          </span>
          <button type="button" onClick={() => setLimit(limit + 2 * STEP)}>
            Show more fleets
          </button>
          <Link to="/fleets">All fleets</Link>
        </p>
      )}
    </Section>
  );
}

/** A team's changes that are not applied, because they violate a rule. */
import { Link } from "react-router";
import { Callout } from "../../ui/callout.tsx";
import { sentence } from "../fleets/fleet-status.ts";

export const WithheldChanges = ({ message }: { message: string }) => (
  <section aria-label="Withheld changes">
    <Callout tone="fail" title="Changes in Git are withheld" actions={<Link to="/git">View errors</Link>}>
      <p className="break">{sentence(message)}</p>
    </Callout>
  </section>
);

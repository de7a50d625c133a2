/** The hosts that lack a variable or file that a change adds, for a plan and a rollout. */
import { Fragment } from "react";
import { Link } from "react-router";
import { plural } from "../../format/counts.ts";
import type { UnresolvedReference } from "../../../../src/domain/api-schemas/diagnostics.ts";
import { Fact } from "../../ui/facts.tsx";
import { hostPath } from "./host-path.ts";

const MAX_NAMED = 10;

export const UnresolvedFact = ({ references }: { references: readonly UnresolvedReference[] | undefined }) =>
  references !== undefined && (
    <Fact term="Missing on hosts">
      {references.map(({ reference, count, hosts }) => (
        <div key={reference} className="break">
          <code>{reference}</code> would fail {plural(count, "host")}
          {hosts.slice(0, MAX_NAMED).map(({ host, hostName }, at) => (
            <Fragment key={host}>
              {at === 0 ? ": " : ", "}
              <Link to={hostPath(host)}>{hostName}</Link>
            </Fragment>
          ))}
          {count > MAX_NAMED && ` and ${count - MAX_NAMED} more`}
        </div>
      ))}
    </Fact>
  );

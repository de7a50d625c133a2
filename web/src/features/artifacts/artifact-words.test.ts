import { describe, expect, it } from "vitest";
import type { Artifact, Depot, DepotList, Release, RetentionItem } from "../../api/api-types.ts";
import { artifactsSentence, depotsSentence, placeOfNeed, releaseSentence, stateOfDepot } from "./artifact-words.ts";

const archive = (replication: Artifact["replication"], state: Artifact["state"] = "verified"): Artifact =>
  ({ replication, state }) as Artifact;
const depot = (nodeId: string, more: Partial<Depot> = {}): Depot =>
  ({ nodeId, state: "active", answering: true, disks: [], whole: 2, want: 2, ...more }) as Depot;
const list = (...items: Depot[]): DepotList => ({ items, wanted: 2, minCopies: 2 }) as DepotList;

describe("artifacts in a sentence", () => {
  it("names the worst first, and what is replicated always", () => {
    expect(artifactsSentence([archive("replicated")])).toMatchInlineSnapshot(`"1 archive is replicated."`);
    expect(
      artifactsSentence([archive("degraded"), archive("none", "failed"), archive("lost"), archive("degraded")]),
    ).toMatchInlineSnapshot(
      `"1 archive is lost. 2 archives are degraded. 1 archive could not be verified. 0 archives are replicated."`,
    );
  });
  it("says of a release whether it may be offered, where it is, and who needs it", () => {
    const revoked = { revoked: { at: "t", by: "ana", reason: "CVE" } } as Release;
    expect(releaseSentence(revoked, [], undefined)).toMatchInlineSnapshot(
      `"Revoked: it is offered to nobody, and is no way back. No archive of it was asked for."`,
    );
    const kept = { needs: [{ kind: "fleet", what: "edge" }] } as unknown as RetentionItem;
    expect(releaseSentence(undefined, [archive("replicated")], kept)).toMatchInlineSnapshot(
      `"Its archive is replicated. 1 user."`,
    );
    expect(
      releaseSentence(undefined, [archive("none")], { needs: [] } as unknown as RetentionItem),
    ).toMatchInlineSnapshot(`"Depots do not keep it. Nobody needs it."`);
  });
  it.each([
    ["rollout", "edge-us/9", "/rollouts/edge-us/9"],
    ["fleet", "edge", "/fleets/edge"],
    ["installed", "web-1", null],
  ])("%s %s is at %s", (kind, what, to) => expect(placeOfNeed({ kind, what })).toBe(to));
});

describe("depots in a sentence", () => {
  it("names who is silent, then bad disks, then what is missing", () => {
    expect(depotsSentence(list())).toMatchInlineSnapshot(`"No depot. Hosts get no archives until one is added."`);
    expect(
      depotsSentence(
        list(
          depot("d1", { disks: [{ path: "/a", state: "failed", freeBytes: null }] }),
          depot("d2", { answering: false, whole: 0 }),
          depot("d3", { whole: 1 }),
          depot("d4", { state: "removed", answering: false }),
        ),
      ),
    ).toMatchInlineSnapshot(
      `"d2 does not answer. Disks are not well on d1. 1 depot that answers lacks copies. 2 archives wanted on 3 depots, each on at least 2."`,
    );
  });
  it("is silent before it drains", () => {
    expect(stateOfDepot(depot("a", { state: "draining" }))).toBe("draining");
    expect(stateOfDepot(depot("a", { state: "draining", answering: false }))).toBe("silent");
  });
});

/** What the Temporal UI shows of a rollout besides its events: the details page and the search attributes. */
import { defineSearchAttributeKey, type SearchAttributePair } from "@temporalio/common";
import { patched, setCurrentDetails, workflowInfo } from "@temporalio/workflow";
import type { Loaded } from "../activities/rollout/read-story.ts";
import { describeNext } from "../domain/explain/describe-next.ts";
import { shownState } from "../domain/explain/rollout-status.ts";
import { setSearchAttributes } from "./search-attributes.ts";

const ATTRIBUTES = {
  fleet: defineSearchAttributeKey("MyriarchFleet", "KEYWORD"),
  rollout: defineSearchAttributeKey("MyriarchRollout", "KEYWORD"),
  state: defineSearchAttributeKey("MyriarchState", "KEYWORD"),
  version: defineSearchAttributeKey("MyriarchVersion", "KEYWORD"),
  commit: defineSearchAttributeKey("MyriarchCommit", "KEYWORD"),
};

/** Sets the details page, and the search attributes that have changed. */
export function show(view: Loaded): void {
  const shown = workflowInfo().typedSearchAttributes;
  const state = shownState(view) !== view.state && patched("incomplete-rollback") ? shownState(view) : view.state;
  const pairs = [
    { key: ATTRIBUTES.fleet, value: view.fleet },
    { key: ATTRIBUTES.rollout, value: `${view.fleet}/${view.n}` },
    { key: ATTRIBUTES.state, value: state },
    { key: ATTRIBUTES.version, value: view.version ?? "" },
    { key: ATTRIBUTES.commit, value: view.commit },
  ].filter(({ key, value }) => shown.get(key) !== value);
  if (pairs.length > 0) setSearchAttributes(pairs);
  setCurrentDetails(describeNext(view));
}

/**
 * The search attributes that a wave inherits from this run, or none if the namespace lacks them. The state is omitted
 * because it would become stale.
 */
export const inheritedAttributes = (): SearchAttributePair[] =>
  [ATTRIBUTES.fleet, ATTRIBUTES.rollout, ATTRIBUTES.version, ATTRIBUTES.commit].flatMap((key) => {
    const value = workflowInfo().typedSearchAttributes.get(key);
    return value === undefined ? [] : [{ key, value }];
  });

/** Sets the state attribute to `idle` when a catch-up's workflow ends. Its database row stays `running`. */
export function showIdle(): void {
  if (workflowInfo().typedSearchAttributes.get(ATTRIBUTES.state) === "running")
    setSearchAttributes([{ key: ATTRIBUTES.state, value: "idle" }]);
}

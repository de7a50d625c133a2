/**
 * Links an updater to the collector that its attribute names, but only if both registered with the same credential and,
 * when both report one, the same host name (ignoring case). So an agent cannot attach itself to a collector of another
 * credential or host.
 */
import type { AgentKind } from "../agents/classify.ts";
export type LinkSide = { credential: string; hostName: string };
export type LinkTarget = LinkSide & { kind: AgentKind; sameHostCredential?: boolean };
export type Link = { link: "none" | "linked" | "mismatch"; reason: string };

/** `named`: whether the updater's attribute names a UID; `collector`: the agent with that UID, if there is one. */
export function evaluateLink(updater: LinkSide, named: boolean, collector: LinkTarget | undefined): Link {
  if (!named) return none("the updater has not reported its collector yet");
  if (collector === undefined) return none("the updater's collector has not registered");
  if (collector.kind !== "collector")
    return none(
      `the agent that the updater reports is of kind ${collector.kind}, not a collector; check that its remote configuration is enabled`,
    );
  if (collector.credential !== updater.credential || collector.sameHostCredential === false)
    return mismatch("updater and collector registered with different credentials");
  if (isOtherHost(updater.hostName, collector.hostName))
    return mismatch(`the updater runs on ${updater.hostName}, the collector on ${collector.hostName}`);
  return { link: "linked", reason: "same credential and host" };
}

const none = (reason: string): Link => ({ link: "none", reason });
const mismatch = (reason: string): Link => ({ link: "mismatch", reason });
/** Whether two host names differ, ignoring case. An empty name matches any host. */
export const isOtherHost = (a: string, b: string): boolean =>
  a !== "" && b !== "" && a.toLowerCase() !== b.toLowerCase();

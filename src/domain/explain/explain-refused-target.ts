/** Adds to a target's explanation that the server refuses its host, or that the host has left. */
import { BRING_BACK, CHECK_CONNECTIONS, THEN_RETRY } from "./explain-advice.ts";
import { explainRefusal, type Refusal } from "./explain-outage.ts";
import type { Explained } from "./explain-situation.ts";

export type HostAccess = { refusal: Refusal | null; token: string | null; hasLeft?: boolean };

/** Replaces only the advice to check the connection. Advice on another cause, such as a bad configuration, stays. */
export function withRefusal(target: Explained, hostName: string, access: HostAccess | null | undefined): Explained {
  if (access?.hasLeft === true)
    return {
      what: "the host has left, and takes its turn only if it returns",
      next: null,
      waitsFor: "nobody",
      todo: null,
    };
  if (access?.refusal == null) return target;
  const { says, todo } = explainRefusal(hostName, access.refusal, access.token);
  const named = { ...target, what: `${target.what}; ${says}` };
  const before = target.todo ?? "";
  if (Object.values(CHECK_CONNECTIONS).some((check) => before.startsWith(check)))
    return { ...named, todo: before.endsWith(THEN_RETRY) ? `${todo}; then retry` : todo };
  const needsHost = target.todo === BRING_BACK || target.waitsFor === "host";
  return needsHost ? { ...named, waitsFor: "person", todo } : named;
}

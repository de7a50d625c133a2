/** Where each kind that a search finds has its page. A total table: a kind that the API learns does not compile here. */
import type { Found } from "../fleets/reads-fleets.ts";

const parts = (id: string): string => id.split("/").map(encodeURIComponent).join("/");
const LINK: Record<Found["kind"], (id: string) => string> = {
  fleet: (id) => `/fleets/${parts(id)}`,
  rollout: (id) => `/rollouts/${parts(id)}`,
  host: (id) => `/agents/${parts(id)}`,
  release: (id) => `/artifacts/${parts(id)}`,
  depot: (id) => `/depots/${parts(id)}`,
  commit: () => "/git/history",
};
export const linkOf = ({ kind, id }: Pick<Found, "kind" | "id">): string => LINK[kind](id);

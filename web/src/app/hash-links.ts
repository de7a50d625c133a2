/** Notifications link to `/#/rollouts/edge/3`. The router needs `/rollouts/edge/3`. */

/** The router path of a hash link, or null for any other URL. The path never points to another origin. */
export function pathOfHashLink({ pathname, hash }: Pick<URL, "pathname" | "hash">): string | null {
  return pathname === "/" && /^#\/\w/.test(hash) ? hash.slice(1) : null;
}

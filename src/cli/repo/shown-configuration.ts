/** Decides whether `myrctl render` masks a configuration, prints it exactly, or refuses. */
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import { isSecretIssue } from "../../domain/gitops/tolerated-secrets.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import { certainSecretsOf } from "../../domain/secrets/detect.ts";
import { maskYaml, valuesInYaml } from "../../domain/secrets/yaml.ts";
import type { Context } from "../command.ts";
import { visible } from "../output/terminal.ts";

export type MaskOption = { mask?: boolean };

/**
 * By default, masks secrets on a terminal. Other output may be a log or become a collector's configuration, so the user
 * must choose if it has a secret. Returns undefined after saying so.
 */
export function shownConfigurations<T extends { text: string }>(
  configurations: readonly T[],
  { objects, issues }: Pick<Verdict, "objects" | "issues">,
  { mask }: MaskOption,
  { io }: Context,
): readonly T[] | undefined {
  if (mask === false) return configurations;
  const known = knownSecrets(objects);
  if (mask === true || io.isTerminal === true) {
    const masked = configurations.map((it) => ({ ...it, text: maskYaml(it.text, known) }));
    if (masked.some(({ text }, at) => text !== configurations[at]?.text))
      io.err("note: secrets and header values are masked. Pass --no-mask for the exact configuration.");
    return masked;
  }
  // Whatever else looks like a secret was marked as a false alarm.
  if (!issues.some(isSecretIssue)) return configurations;
  const places = configurations
    .flatMap(({ text }) => valuesInYaml(text, known))
    .filter((value) => certainSecretsOf(value).length > 0 || (known.find?.(value.text).length ?? 0) > 0)
    .map(({ place }) => `  ${visible(place.path.trim().replaceAll(" ", "."))}`);
  if (places.length === 0) return configurations;
  const advice = "Pass --mask to hide them, or --no-mask for the exact configuration.";
  io.err(["myrctl: these settings have secrets in plain text:", ...new Set(places), advice].join("\n"));
  return undefined;
}

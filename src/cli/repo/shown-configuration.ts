/** Decides whether `myrctl render` masks a configuration. */
import type { GitObject } from "../../domain/gitops/kinds.ts";
import { knownSecrets } from "../../domain/gitops/known-secrets.ts";
import { certainSecretsOf } from "../../domain/secrets/detect.ts";
import { maskYaml, valuesInYaml } from "../../domain/secrets/yaml.ts";
import type { Context } from "../command.ts";
import { visible } from "../output/terminal.ts";

export type MaskOption = { mask?: boolean };

/**
 * By default, masks secrets only on a terminal. Other output may become a collector's configuration, so it stays
 * unchanged and gets a warning.
 */
export function shownConfigurations<T extends { text: string }>(
  configurations: readonly T[],
  objects: readonly GitObject[],
  { mask }: MaskOption,
  { io }: Context,
): readonly T[] {
  const known = knownSecrets(objects);
  if (mask ?? io.isTerminal === true) {
    const masked = configurations.map((it) => ({ ...it, text: maskYaml(it.text, known) }));
    if (masked.some(({ text }, at) => text !== configurations[at]?.text))
      io.err("note: secrets and header values are masked. Pass --no-mask for the exact configuration.");
    return masked;
  }
  const places = configurations
    .flatMap(({ text }) => valuesInYaml(text, known))
    .filter((value) => certainSecretsOf(value).length > 0 || (known.find?.(value.text).length ?? 0) > 0)
    .map(({ place }) => `  ${visible(place.path.trim().replaceAll(" ", "."))}`);
  const warning = "warning: the output has secrets in plain text. Pass --mask if it goes to a log.";
  if (places.length > 0) io.err([warning, ...new Set(places)].join("\n"));
  return configurations;
}

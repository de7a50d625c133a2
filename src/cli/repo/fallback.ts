/** The options and the output of `myrctl render --fallback`. */
import { InvalidArgumentError, Option, type Command } from "commander";
import { renderFallback } from "../../domain/fleet/fallback.ts";
import type { Fleet } from "../../domain/gitops/kinds.ts";
import type { Verdict } from "../../domain/gitops/validate.ts";
import type { Context } from "../command.ts";
import { visible } from "../output/terminal.ts";
import { UsageError } from "../usage-error.ts";
import { shownConfigurations, type MaskOption } from "./shown-configuration.ts";

export type FallbackOptions = MaskOption & {
  fallback?: boolean;
  attribute?: Record<string, string>;
  withoutAttribute?: Record<string, null>;
  inventory: boolean;
};

export function addFallbackOptions(command: Command): void {
  command
    .addOption(
      new Option("--fallback", "Print one configuration that suits every pod of the fleet").conflicts([
        "agent",
        "diff",
      ]),
    )
    .option("--attribute <key=value>", "Set an attribute of all pods, for --fallback (repeatable)", addAttribute)
    .option("--without-attribute <key>", "Name an attribute that no pod has, for --fallback (repeatable)", addAbsent)
    .option("--no-inventory", "Ignore inventory entries, for --fallback");
}

function addAttribute(text: string, earlier: Record<string, string> = {}): Record<string, string> {
  const [, key, value] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
  if (key === undefined || value === undefined)
    throw new InvalidArgumentError("Expected KEY=VALUE. Put a ${env:NAME} reference in single quotes.");
  return { ...earlier, [key]: value };
}

const addAbsent = (key: string, earlier: Record<string, null> = {}): Record<string, null> => ({
  ...earlier,
  [key]: null,
});

export function checkFallbackUsage({ fallback, attribute, withoutAttribute, inventory }: FallbackOptions): void {
  if (fallback !== true && (attribute !== undefined || withoutAttribute !== undefined || !inventory))
    throw new UsageError("--attribute, --without-attribute and --no-inventory require --fallback");
  const both = Object.keys(attribute ?? {}).find((key) => withoutAttribute?.[key] === null);
  if (both !== undefined) throw new UsageError(`${both} is in both --attribute and --without-attribute`);
}

/** Returns the exit code. */
export function printFallback(
  snapshot: Verdict,
  fleet: Fleet,
  version: string | undefined,
  options: FallbackOptions,
  context: Context,
): number {
  const attributes = { ...options.attribute, ...options.withoutAttribute };
  const result = renderFallback(snapshot, fleet, { attributes, version, mayHaveInventory: options.inventory });
  if ("problems" in result) {
    const title = `myrctl: cannot render one configuration for all pods of fleet ${fleet.name}:`;
    context.io.err([title, ...result.problems].map(visible).join("\n  "));
    return 1;
  }
  const text = shownConfigurations([result], snapshot, options, context)?.[0]?.text;
  if (text === undefined) return 1;
  context.showFile({ fleet: fleet.name, text }, () => text.replace(/\n$/, ""));
  return 0;
}

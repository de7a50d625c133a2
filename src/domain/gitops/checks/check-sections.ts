/**
 * Sections of a blueprint that the upstream collector does not know. It refuses a configuration that has one; a distribution of
 * somebody else may know more, so this is a warning. A slip in the name of a known one is an error of what renders.
 */
import { closest } from "../../config/closest.ts";
import { COLLECTOR_SECTIONS } from "../../fleet/collector-config.ts";
import type { Issue } from "../issue-codes.ts";
import { decodeKey, isPlainMap, type Plain } from "../parse/plain-json.ts";
import { report, type Revision } from "../revision.ts";
import type { Path } from "../parse/yaml-convert.ts";

export const checkSections = ({ located }: Revision): Issue[] =>
  located.flatMap((one) => {
    const { object } = one;
    if (object.kind !== "Blueprint") return [];
    const fragments = object.spec.fragments.map(({ config }, index): [Path, Plain] => [
      ["spec", "fragments", index, "config"],
      config,
    ]);
    const places: [Path, Plain][] = [[["spec", "config"], object.spec.config], ...fragments];
    return places.flatMap(([path, config]) =>
      unknownIn(config).map((key) => {
        const message = `${String(decodeKey(key))} is no section of a collector configuration`;
        const hint = `the collector knows ${COLLECTOR_SECTIONS.join(", ")}`;
        return report(one, { code: "unknown_section", path: [...path, key], at: "key", message, hint });
      }),
    );
  });

/** A null removes what an ancestor has, and a slip is reported where it renders. */
const unknownIn = (config: Plain): string[] =>
  !isPlainMap(config)
    ? []
    : Object.entries(config).flatMap(([key, value]) =>
        value === null || COLLECTOR_SECTIONS.includes(key) || closest(key, COLLECTOR_SECTIONS) !== undefined
          ? []
          : [key],
      );

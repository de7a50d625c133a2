/** Finds the certain secrets that an object would pass to collectors or to an executor. */
import { certainSecretsOf, valuesOf, type Value, type ValuePath } from "../secrets/detect.ts";
import { specPlace, type Flows } from "../secrets/place.ts";
import type { GitObject } from "./kinds.ts";

/** A value with at least one secret. `secrets` must never be shown. */
export type LiteralSecret = Value & { path: ValuePath; secrets: string[]; isForCollectors: boolean };

const FOR_COLLECTORS = /^spec\.(?:config|parameters|fragments\.\d+\.config|entries\.\d+\.parameters)\./;
const FOR_EXECUTORS = /^spec\.(?:update\.params|awx\.extraVars)\./;

export const literalSecretsOf = (object: GitObject, flows: Flows): LiteralSecret[] =>
  [...valuesOf(searchedPart(object), specPlace(flows), ["spec"])].flatMap((value) => {
    const path = value.path.join(".");
    const isForCollectors = FOR_COLLECTORS.test(path);
    const secrets = isForCollectors || FOR_EXECUTORS.test(path) ? certainSecretsOf(value) : [];
    return secrets.length === 0 ? [] : [{ ...value, secrets, isForCollectors }];
  });

/** Most of a large inventory is host names and labels. */
const searchedPart = (object: GitObject): unknown =>
  object.kind === "Inventory"
    ? { entries: object.spec.entries.map(({ parameters }) => ({ parameters })) }
    : object.spec;

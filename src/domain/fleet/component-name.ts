/** Validates component names (`type` or `type/name`) and pipeline names, whose type is a signal. */
import { parseId } from "../collector/id.ts";
import { closest } from "../config/closest.ts";

type Refused = { message: string; hint?: string };

const TYPE = /^[a-zA-Z][0-9a-zA-Z_]{0,62}$/;
/** The collector's rule for names: no spaces, control characters or symbols, and at most 1024 characters. */
const NAME = /^[^\p{Z}\p{C}\p{S}]{1,1024}$/u;
const SIGNALS = ["traces", "metrics", "logs", "profiles"];

/** Why `id` is not a valid component name, or undefined if it is valid. */
export function validateComponentName(id: string): Refused | undefined {
  const { type, name } = parseId(id);
  if (TYPE.test(type) && (name === undefined || NAME.test(name))) return undefined;
  const isComputed = ["{{", "{%", "${"].some((opening) => id.includes(opening));
  const hint = isComputed
    ? "templates and references are not expanded in keys; use a literal name"
    : "use type or type/name, for example otlp/gateway";
  return { message: `${id} is not a valid component name`, hint };
}

/** Why `id` is not a valid pipeline name, or undefined if it is valid. */
export function validatePipelineName(id: string): Refused | undefined {
  const { type, name } = parseId(id);
  if (!SIGNALS.includes(type)) {
    const near = closest(type, SIGNALS);
    const hint =
      near === undefined ? `a pipeline's type must be one of ${SIGNALS.join(", ")}` : `did you mean ${near}?`;
    return { message: `${id} is not a valid pipeline name`, hint };
  }
  if (name === undefined || NAME.test(name)) return undefined;
  return { message: `${id} is not a valid pipeline name`, hint: `use ${type} or ${type}/name` };
}

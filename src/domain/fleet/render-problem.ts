/** The errors and warnings of rendering a configuration. */
import type { Origin } from "./config-tree.ts";

export type RenderCode =
  | "unknown_reference"
  | "template_error"
  | "invalid_config"
  | "missing_parameter"
  | "invalid_value"
  | "destination_not_allowed";
export type RenderProblem = {
  code: RenderCode;
  message: string;
  hint?: string;
  /** The parameter's name, for `missing_parameter` and `invalid_value`. */
  parameter?: string;
  /** The position in a blueprint, if the problem has a single one. */
  origin?: Origin;
  /** Set if the key at `origin` is at fault instead of its value. */
  at?: "key";
};
/** Something valid that its author probably did not mean. */
export type RenderWarning = Omit<RenderProblem, "code"> & { code: "processor_order" | "template_yields_string" };

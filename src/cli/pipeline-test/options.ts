/** The options of `myrctl test`. */
import type { FetchOptions } from "../collectors/options.ts";

export const FORMATS = ["text", "json", "junit", "github"] as const;

export type TestOptions = FetchOptions & {
  collector?: string[];
  fleet?: string;
  run?: string;
  update?: boolean;
  against?: string;
  exitCode?: boolean;
  verbose?: boolean;
  format: (typeof FORMATS)[number];
  output?: string;
  timeout: number;
};

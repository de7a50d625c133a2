/** Distinguishes a Git clone from an installed package, which has no sources and whose folder is never written to. */
import { fileURLToPath } from "node:url";

/** The clone's folder; undefined in the built package, where this file is JavaScript. */
export const CLONE: string | undefined = import.meta.url.endsWith(".ts")
  ? fileURLToPath(new URL("../../", import.meta.url))
  : undefined;

/** How the user starts myrctl. After `npm install -g`, npx would look for it in the registry. */
export const MYRCTL = CLONE !== undefined || process.env["npm_command"] === "exec" ? "npx myrctl" : "myrctl";

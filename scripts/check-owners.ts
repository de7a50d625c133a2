/** Checks the product's source against the rules in scripts/owners. */
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { problemsOf } from "./owners/owners.ts";
import { OWNER_RULES } from "./owners/rules.ts";

const root = dirname(import.meta.dirname);
const files = globSync("{src,web/src}/**/*.{ts,tsx}", { cwd: root, exclude: ["**/*.test.ts", "**/generated/**"] });
const sources = files.map((file) => ({ file, text: readFileSync(join(root, file), "utf8") }));
const problems = OWNER_RULES.flatMap((rule) => problemsOf(rule, sources));
for (const problem of problems) console.log(problem);
if (problems.length > 0) process.exitCode = 1;

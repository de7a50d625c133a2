/** A wave's `analysis`: PromQL queries that must meet a condition before the wave ends. */
import { z } from "zod";
import { CONDITION } from "../../rollout/analysis/condition.ts";
import { queryProblem } from "../../rollout/analysis/query.ts";
import { parseDuration } from "../duration.ts";
import { duration, NAME, refuse } from "./fields.ts";

const name = z.string().regex(NAME, "must consist of lower-case letters, digits and -, at most 63 characters");

const check = z
  .strictObject({
    name: name.meta({ description: "Name of the check, unique in the wave.", examples: ["delivery"] }),
    provider: name.meta({
      description: "Name of an entry in the server's `analysis.providers`.",
      examples: ["prometheus"],
    }),
    query: z
      .string()
      .min(1)
      .max(4_000)
      .superRefine((text, context) => {
        const problem = queryProblem(text);
        if (problem !== undefined) context.addIssue(refuse("invalid_value", problem));
      })
      .meta({
        description:
          "A PromQL instant query. The quoted value of a label matcher may contain `{{ fleet }}`, `{{ wave }}`, " +
          "`{{ version }}` and, after `=~` or `!~`, the wave's updated hosts as `{{ hosts }}` or `{{ uids }}`.",
        examples: ['min(up{host_name=~"{{ hosts }}"})'],
      }),
    condition: z
      .string()
      .regex(CONDITION, "must compare result with a number, such as result >= 0.99")
      .meta({
        description: "What every series of the result must meet: `result`, then <, <=, >, >=, == or !=, then a number.",
        examples: ["result >= 0.99"],
      }),
    interval: duration.default("1m").meta({ description: "Time between two measurements, at least 1s." }),
    count: z.int().min(1).max(1_000).default(3).meta({
      description:
        "Measurements needed to pass. The check continues until the rollout ends. Inconclusive measurements do not count.",
    }),
    initialDelay: duration.optional().meta({
      description: "Time from the wave's last update to the first measurement. Defaults to `interval`.",
    }),
    failureLimit: z.int().min(0).default(0).meta({
      description:
        "Failed measurements allowed among the last `count`. One more fails the check and applies `onThreshold`.",
    }),
    inconclusiveLimit: z
      .int()
      .min(0)
      .max(100)
      .default(0)
      .meta({
        description:
          "Inconclusive measurements allowed in a row, such as errors, empty results and NaN. One more pauses the " +
          "rollout until a measurement is conclusive.",
      }),
  })
  .superRefine((at, context) => {
    if ((parseDuration(at.interval) ?? Infinity) < 1_000)
      context.addIssue({ ...refuse("invalid_value", "must be at least 1s"), path: ["interval"] });
    if (at.failureLimit >= at.count) {
      const message = "must be less than count, or the check could never fail";
      context.addIssue({ ...refuse("invalid_value", message), path: ["failureLimit"] });
    }
  })
  .meta({ description: "A query against your own monitoring that must meet a condition." });
export type AnalysisCheck = z.output<typeof check>;

export const analysisChecks = z
  .array(check)
  .max(10)
  .superRefine((checks, context) => {
    checks.forEach((it, index) => {
      if (checks.findIndex((other) => other.name === it.name) === index) return;
      const message = `an earlier check is also named ${it.name}`;
      context.addIssue({ ...refuse("invalid_value", message), path: [index, "name"] });
    });
  })
  .optional()
  .meta({
    description:
      "Checks that must pass before the wave ends, at most 10. They start when its hosts are updated, and run " +
      "during the bake. An empty wave passes its checks to the next wave that has hosts.",
  });

/** API schemas for the report on watched collectors. */
import { z } from "zod";
import { withoutV } from "../updater/version.ts";
import { uid } from "./common.ts";

export const MAX_GROUPS = 100;
export const MAX_EXAMPLES = 5;
export const MAX_DIFFERENCES = 20;
/** Highest first. */
export const RISKS = ["high", "medium", "low"] as const;
export const UNSEEN_REASONS = ["omitted", "reference", "secret", "type"] as const;

export const groupId = z.string().regex(/^[0-9a-f]{12}$/, "must be a group ID from the report: 12 hexadecimal digits");

const finding = z.object({
  code: z.string(),
  path: z.string().describe("The setting or component, such as `exporters.loki`."),
  message: z.string(),
  advice: z.string(),
});

const difference = z.object({
  path: z.string(),
  here: z.string().nullable().describe("The value in this group, shortened. Null if it is not set."),
  there: z.string().nullable().describe("The value in the group that it is compared with."),
});

const examples = z.array(
  z.object({
    uid,
    hostName: z.string(),
    sharesHostName: z
      .boolean()
      .optional()
      .describe("True if another connected collector has this host name, so that only `uid` identifies this one."),
  }),
);

const varying = z.object({
  path: z.string(),
  values: z.int().describe("The number of different values. Among many, a few may be counted as one."),
  outliers: z
    .object({ hosts: z.int(), examples, peers: z.int().describe("The hosts with the usual value.") })
    .nullable()
    .describe("The few hosts that lack the usual value. Null if no value is usual."),
});

const group = z.object({
  id: groupId.describe("Stays the same while the group's build and configuration do."),
  name: z.string().describe("For display, such as `web-1 and 39 more`. It changes as hosts come and go."),
  serviceName: z.string().describe("The distribution's name, unless the configuration overrides `service.name`."),
  version: z.string(),
  hosts: z.int().describe("Connected hosts."),
  unhealthy: z.int().describe("Hosts that report a fault. Whether the others deliver data is unknown."),
  examples: examples.describe(
    `Up to ${MAX_EXAMPLES} hosts, unhealthy ones first. \`GET /agents?watchedGroup=ID\` lists all.`,
  ),
  hasConfiguration: z
    .boolean()
    .describe("False if the hosts report no readable configuration. Nothing was then compared or checked."),
  isExact: z
    .boolean()
    .describe(
      "The hosts report their configuration as written (`reports_raw_config`). Otherwise the report is lossy: a " +
        "collector omits some settings without a trace.",
    ),
  unseen: z
    .array(
      z.object({
        path: z.string(),
        reason: z
          .enum(UNSEEN_REASONS)
          .describe(
            "The collector left the value out, each host resolves it (`${env:NAME}`), it is masked, or its type is unknown, because `1.0` is reported as `1`.",
          ),
      }),
    )
    .describe(
      "Settings that were not compared, so the group's hosts may differ in them. Unless `isExact`, they may also " +
        "differ in settings that are not listed. The `opamp` extension is left out.",
    ),
  varying: z
    .array(varying)
    .describe("References and masked values that are known to have different values on the group's hosts."),
  pipelines: z.array(
    z.object({
      name: z.string(),
      receivers: z.array(z.string()),
      processors: z.array(z.string()),
      exporters: z.array(z.string()),
    }),
  ),
  comparison: z
    .object({
      group: groupId.describe(
        "The most similar of the groups listed before this one. For an outlier, one of its peers.",
      ),
      differences: z.array(difference).describe(`The first ${MAX_DIFFERENCES}.`),
      count: z.int().describe("All differences, apart from the uncertain ones."),
      uncertain: z
        .int()
        .describe(
          "Settings that may be equal, and are not listed: only one of two builds reports them, or one group hides them.",
        ),
    })
    .nullable()
    .describe("Null for the first group with a configuration unless it is an outlier, and for groups without one."),
  isOutlier: z
    .boolean()
    .describe("Many more hosts are almost like these, and agree on another value: see `comparison`."),
  outlierPaths: z
    .array(z.string())
    .describe("The settings that make the group an outlier. `build` is its version or distribution."),
  findings: z
    .array(finding.extend({ risk: z.enum(RISKS) }))
    .describe("Likely mistakes in the configuration, highest risk first."),
  upgrade: z
    .array(finding.extend({ breaks: z.boolean().describe("The collector would not start. False for a deprecation.") }))
    .describe("What changes with the version `upgradeTo`."),
});

export const watchedReport = z.object({
  hosts: z.object({
    connected: z.int(),
    unhealthy: z.int().describe("Of the connected hosts."),
    offline: z.int().describe("Offline hosts are in no group."),
  }),
  upgradeTo: z.string().describe("The version that `upgrade` is about."),
  knownUpTo: z.string().describe("The newest release whose removals this server knows. Later ones are not checked."),
  groups: z.array(group).describe(`The ${MAX_GROUPS} largest groups, largest first.`),
  omitted: z.object({ groups: z.int(), hosts: z.int() }).describe("Smaller groups, which were not checked."),
});

export const watchedReportQuery = z.object({
  upgradeTo: z
    .string()
    .max(100)
    .overwrite(withoutV)
    .regex(/^\d+\.\d+\.\d+$/, "must be a collector version, such as 0.161.0")
    .optional()
    .describe("Defaults to `knownUpTo`, or to a newer release that a watched host runs."),
});

export const watchedGroup = group
  .pick({ id: true, serviceName: true, version: true, hosts: true, isExact: true })
  .extend({
    isKubernetes: z.boolean().describe("The hosts are pods."),
    files: z
      .array(z.object({ name: z.string(), yaml: z.string().nullable() }))
      .describe(
        "The configuration that the hosts share, like `effective.files` of an agent's configuration. Secrets are " +
          "masked, and each value of a single host is replaced with a placeholder such as `<host.name>`.",
      ),
    hostValues: z.array(z.string()).describe("The placeholders that `files` contains, without their angle brackets."),
  });

export type WatchedReport = z.output<typeof watchedReport>;
export type WatchedReportGroup = z.output<typeof group>;

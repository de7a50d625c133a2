/** kind: Fleet, which assigns a blueprint and a collector version to a set of agents. */
import { parse, satisfies, validRange } from "semver";
import { z } from "zod";
import { fleetPatterns } from "../../access/fleet-roles.ts";
import { duration, exactlyOne, freeForm, reference, refuse, selector, share, versionText } from "./fields.ts";
import { SERVICE_LIMITS } from "../../data-flow/services/counts.ts";

const choice = z
  .strictObject({
    range: z
      .string()
      .regex(/\S/, "must be a range such as >=0.160.0 <0.170.0")
      .refine((text) => validRange(text) !== null, "must be a range such as >=0.160.0 <0.170.0")
      .optional()
      .meta({
        description:
          "Allowed versions, as an npm range. A range never includes pre-releases. Set exactly one of `range` and `list`.",
        examples: [">=0.160.0 <0.170.0", "0.162.x"],
      }),
    list: z
      .array(versionText)
      .min(1)
      .optional()
      .meta({
        description: "Allowed versions, as a list. It may include pre-releases.",
        examples: [["0.161.0", "0.162.0"]],
      }),
    default: versionText.meta({
      description: "Version to use until a user chooses one. It must be in `range` or `list`.",
    }),
  })
  .superRefine((at, context) => {
    if ((at.range === undefined) === (at.list === undefined)) {
      context.addIssue(refuse("invalid_value", "set exactly one of range and list"));
    } else if (isReadable(at) && !isAllowedChoice(at, at.default)) {
      const outside = `${at.default} is not in the allowed range or list`;
      context.addIssue({ ...refuse("invalid_value", outside), path: ["default"] });
    }
  })
  .meta({
    description:
      "Alternative to `target`: users choose one of the allowed versions in the web UI or through " +
      "the API, and give a reason. A choice that Git no longer allows is dropped.",
    ...exactlyOne("range", "list"),
  });

/** Malformed values are reported separately. */
const isReadable = (at: { range?: string | undefined; list?: string[] | undefined; default: string }): boolean =>
  at.list?.length !== 0 && validRange(at.range ?? "*") !== null && versionText.safeParse(at.default).success;

/** Whether a user may choose this version. A pre-release is allowed only if `list` names it. */
export const isAllowedChoice = (choice: { range?: string | undefined; list?: string[] | undefined }, version: string) =>
  choice.list?.includes(version) ??
  (choice.range !== undefined && parse(version)?.prerelease.length === 0 && satisfies(version, choice.range));

const version = z
  .strictObject({
    distribution: z.string().min(1).default("otelcol-contrib").meta({
      description:
        "Collector distribution. A collector with a different `service.name` is not offered the version (`wrong_distribution`).",
    }),
    target: versionText.optional().meta({
      description: "Desired collector version. Set exactly one of `target` and `choice`.",
      examples: ["0.162.0"],
    }),
    choice: choice.optional(),
    allowDowngrade: z
      .boolean()
      .default(false)
      .meta({
        description:
          "Whether hosts may be downgraded. If false, a host may only return to the version that it ran before " +
          "its last successful update; other downgrades are refused with `downgrade_not_allowed`.",
      }),
  })
  .superRefine((at, context) => {
    if (at.target !== undefined && at.choice !== undefined) {
      context.addIssue(refuse("invalid_value", "set either target or choice, not both"));
    }
    if (at.target === undefined && at.choice === undefined) {
      const hint = "to manage only the configuration, omit `version`";
      context.addIssue(refuse("missing_field", "target (or choice) is missing", hint));
    }
  })
  .meta({
    description: "The collector version. If omitted, the fleet manages only the configuration.",
    ...exactlyOne("target", "choice"),
  });

const update = z
  .strictObject({
    executor: reference.optional().meta({
      description: "The Executor that delivers releases. Defaults to the built-in `updater`.",
      examples: ["updater"],
    }),
    params: freeForm.default({}).meta({ description: "Free-form values for the executor." }),
  })
  .default({ params: {} })
  .meta({ description: "How a new version reaches the host." });

const follows = z
  .strictObject({
    fleet: reference.meta({ description: "The Fleet that gets each change first.", examples: ["staging"] }),
    soak: duration.meta({
      description: "How long that fleet must stay healthy after its rollout has succeeded.",
      examples: ["1h", "2d"],
    }),
    maxUnhealthy: share.default(0).meta({
      description: "How many of that fleet's hosts may be unhealthy or restart without restarting the soak.",
    }),
  })
  .meta({
    description:
      "Promotion: this fleet's rollouts wait until the same version and commit have succeeded in another fleet, " +
      "and are on hold while that fleet is stopped. A rollback does not wait, nor does the revert of an unfinished change.",
  });

const hosts = z
  .strictObject({
    ephemeral: z.boolean().meta({
      description:
        "Whether hosts come and go, like pods or autoscaled machines. A host that leaves frees its slot, raises no alert " +
        "and is forgotten. A rollout still pauses if updated hosts leave more often than the others.",
    }),
    forgetAfter: duration.optional().meta({
      description: "How long an ephemeral host stays listed after it has left. Defaults to 5m.",
    }),
  })
  .superRefine((at, context) => {
    if (!at.ephemeral && at.forgetAfter !== undefined)
      context.addIssue({ ...refuse("invalid_value", "applies only with ephemeral: true"), path: ["forgetAfter"] });
  })
  .meta({ description: "How long the fleet's hosts live. By default, an offline host is expected to return." });

const countedAttributes = z.strictObject({
  attributes: z
    .array(z.string().regex(/^[\w./-]{1,64}$/, "must be the name of a resource attribute, such as k8s.namespace.name"))
    .max(SERVICE_LIMITS.attributes)
    .optional()
    .meta({
      description: "Resource attributes that identify data without a `service.name`. The first one that is set counts.",
      examples: [["k8s.namespace.name"]],
    }),
});
const countServices = z.union([z.boolean(), countedAttributes]).meta({
  description:
    "By default, collectors that can do so count what they export by service, so that the data flow gate notices a " +
    "lost service. `false` turns that off. `true` or a map adds it at once, not only with the next rollout.",
});
const ADDRESS = /^(?:(?:[\w*.-]|\$\{env:\w+\})+|\[[\da-f:]+\])(?::\d{1,5})?$/;

export const fleetSpec = z
  .strictObject({
    selector: selector.meta({
      description:
        "Selects the fleet's collectors. `{}` matches all. Precedence of labels, highest first: " +
        "inventory, enrollment token, reported attributes. The fleet's own labels are not used.",
      examples: [{}, { matchLabels: { tier: "edge" } }],
    }),
    priority: z
      .int()
      .default(0)
      .meta({
        description:
          "If several fleets match an agent, the highest priority wins. In a tie, the " +
          "name that sorts first wins (warning `ambiguous_fleet`).",
      }),
    yieldsTo: z
      .array(fleetPatterns.element)
      .max(100)
      .optional()
      .meta({
        description:
          "Fleets of other teams that may take this fleet's hosts with a higher priority, as names or " +
          "patterns with `*`. It has no effect unless the server's configuration defines teams.",
        examples: [["payments-db"], ["*"]],
      }),
    addresses: z
      .array(
        z
          .string()
          .max(260)
          .regex(ADDRESS, "must be a host or variable with an optional port, such as otel.example.com:443"),
      )
      .max(100)
      .optional()
      .meta({
        description:
          "Load balancers and other names at which this fleet gets data, so that its losses hold the senders' rollouts. " +
          "If omitted, the data flow gate presumes it behind unknown endpoints; `[]` turns that off.",
        examples: [["otel.example.com:443", "*.gateway.internal", "${env:GATEWAY}"]],
      }),
    sendsTo: z
      .array(fleetPatterns.element)
      .max(100)
      .optional()
      .meta({
        description:
          "The fleets that get this fleet's data, as names or patterns with `*`. " +
          "If set, no other fleet is presumed to be behind an unknown endpoint, and other teams' fleets hold its rollouts only if listed.",
        examples: [["payments-gateway"]],
      }),
    blueprint: reference.meta({
      description: "The Blueprint that the agents' configuration is rendered from.",
      examples: ["base"],
    }),
    parameters: freeForm.default({}).meta({
      description:
        "Values for the blueprint's parameters. They override the blueprint's defaults, and inventory parameters override them.",
    }),
    version: version.optional(),
    rolloutPolicy: reference.optional().meta({
      description:
        "The RolloutPolicy for changes to this fleet. Defaults to `default`, which is " +
        "built in: one canary with a bake of 15 minutes, then the other hosts, 10% at a time.",
    }),
    update,
    follows: follows.optional(),
    hosts: hosts.optional(),
    countServices: countServices.optional(),
  })
  .meta({ description: "Assigns a configuration and a version to a set of collectors." });

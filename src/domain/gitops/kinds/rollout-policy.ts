/** kind: RolloutPolicy, with waves, thresholds and windows. */
import { DateTime, IANAZone } from "luxon";
import { z } from "zod";
import { periodInstants } from "../freeze-period.ts";
import { parseShare } from "../share.ts";
import { analysisChecks } from "./analysis-check.ts";
import { dataFlow } from "./data-flow.ts";
import { duration, refuse, selector, share } from "./fields.ts";

const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"] as const;
const CLOCK = /^(?:[01]\d|2[0-3]):[0-5]\d$/;
const CLOCK_END = /^(?:(?:[01]\d|2[0-3]):[0-5]\d|24:00)$/;
const LOCAL_TIME = /^\d{4}-\d\d-\d\d(?:T(?:[01]\d|2[0-3]):[0-5]\d)?$/;
/** `UTC` or an IANA name with `/`. Offsets and abbreviations do not match. */
const ZONE = /^(?:UTC|[A-Za-z_]+(?:\/[A-Za-z0-9_+-]+)+)$/;

const wave = z
  .strictObject({
    name: z
      .string()
      .min(1)
      .max(63)
      .meta({ description: "Name of the wave, unique in the policy.", examples: ["canary"] }),
    upTo: share.optional().meta({
      description:
        "Number of targets that are done when the wave ends, cumulative over the rollout " +
        "and rounded up. With `selector`, it is a share of the matching targets and " +
        "defaults to all of them. A wave needs `upTo`, `selector` or both.",
      examples: [1, "10%", "50%"],
    }),
    selector: selector.optional().meta({ description: "Limits the wave to matching targets." }),
    approval: z
      .enum(["none", "required", "two_person"])
      .default("none")
      .meta({
        description:
          "Whether the wave waits for approval by one user (`required`) or two different users " +
          "(`two_person`). An empty wave passes its approval to the next wave that has hosts.",
      }),
    bake: duration.optional().meta({
      description:
        "Time to wait after this wave before the next one starts. An empty wave passes its bake time to the next wave that has hosts.",
    }),
    analysis: analysisChecks,
  })
  .meta({
    description: "A group of targets that are updated together. Targets that no wave takes form a last wave, `rest`.",
    anyOf: [{ required: ["upTo"] }, { required: ["selector"] }],
  });

const timezone = z
  .string()
  .regex(ZONE, { error: "must be UTC or an IANA name such as Europe/Berlin", abort: true })
  .refine((name) => IANAZone.isValidZone(name), "must be UTC or an IANA name such as Europe/Berlin")
  .meta({
    description: "`UTC` or an IANA time zone name with `/`. Offsets and abbreviations are not allowed.",
    examples: ["Europe/Berlin", "UTC"],
  });

const window = z
  .strictObject({
    days: z
      .array(z.enum(DAYS))
      .min(1)
      .meta({ description: "Days on which the window starts.", examples: [["mon", "tue"]] }),
    start: z
      .string()
      .regex(CLOCK, "must be a time such as 22:00")
      .meta({ description: "Local time at which the window opens.", examples: ["22:00"] }),
    end: z
      .string()
      .regex(CLOCK_END, "must be a time such as 04:00, or 24:00")
      .meta({
        description:
          "Local time at which the window closes. A time before `start` means the next day. `24:00` is the end of the day.",
        examples: ["04:00", "24:00"],
      }),
    timezone,
  })
  .superRefine((at, context) => {
    if (at.start === at.end) context.addIssue(refuse("invalid_value", "start and end must differ"));
  })
  .meta({
    description:
      "A recurring period in which updates may start. If daylight saving time skips the start, the " +
      "window opens at the end of the gap. An hour that repeats is open both times.",
  });

const localTime = z
  .string()
  .regex(LOCAL_TIME, {
    error: "must be a date such as 2026-12-24 or a local time such as 2026-12-24T18:00, without seconds or an offset",
    abort: true,
  })
  .refine((text) => DateTime.fromISO(text, { zone: "utc" }).isValid, "is not a valid date");

const freeze = z
  .strictObject({
    start: localTime.meta({
      description: "The first day, or the local time at which the freeze starts.",
      examples: ["2026-12-24", "2026-12-23T18:00"],
    }),
    end: localTime.meta({
      description: "The last day, which is included, or the local time at which the freeze ends.",
      examples: ["2027-01-01", "2027-01-04T08:00"],
    }),
    timezone,
    reason: z
      .string()
      .min(1)
      .max(200)
      .meta({ description: "Reason for the freeze, shown on waiting rollouts.", examples: ["Year-end change freeze"] }),
  })
  .superRefine((period, context) => {
    // A field that is invalid has its own issue, and gives NaN here.
    const { startsMs, endsMs } = periodInstants(period);
    if (endsMs <= startsMs) context.addIssue({ ...refuse("invalid_value", "must be after start"), path: ["end"] });
  })
  .meta({ description: "A dated period in which no new update starts." });

const failureThreshold = z
  .strictObject({
    wave: share.optional().meta({
      description: "Failures allowed per wave. A percentage refers to the wave's eligible targets when it started.",
      examples: ["10%", 0],
    }),
    rollout: share.optional().meta({
      description:
        "Failures allowed in the whole rollout. A percentage refers to its eligible targets when it started.",
      examples: ["5%"],
    }),
  })
  .default({ wave: "10%" })
  .meta({
    description:
      "Number of failures allowed, rounded down: `20%` of 10 targets stops at the third " +
      "failure, and `0` at the first. Each limit that is set applies.",
  });

const offline = z
  .strictObject({
    action: z
      .enum(["skip", "wait"])
      .default("skip")
      .meta({
        description:
          "`skip`: once `after` has passed, the wave ends without its offline targets, which are " +
          "updated when they reconnect. If no host in the wave is updated and healthy, the " +
          "rollout pauses instead. `wait`: the wave waits for offline targets.",
      }),
    after: duration.optional().meta({
      description:
        "With `skip`: time to wait before skipping, 1h by default. With `wait`: time " +
        "until the rollout pauses; by default it waits indefinitely.",
    }),
  })
  .transform((at) => (at.action === "skip" && at.after === undefined ? { ...at, after: "1h" } : at))
  .prefault({ action: "skip", after: "1h" })
  .meta({ description: "How to handle offline targets." });

export const rolloutPolicySpec = z
  .strictObject({
    waves: z.array(wave).max(50).default([]).meta({
      description:
        "Waves in order, at most 50. If empty, all targets form one wave. If unset, only the policy `default` has a canary.",
    }),
    maxConcurrent: share.default("10%").meta({
      description:
        "Maximum number of targets that update at the same time, at least 1. A percentage refers to the fleet's connected hosts.",
    }),
    failureDomain: z
      .string()
      .min(1)
      .optional()
      .meta({
        description:
          "A label, such as the zone. Only hosts with the same value update at the same time. Hosts without the label form one domain.",
        examples: ["cloud.availability_zone"],
      }),
    healthWait: duration.default("2m").meta({
      description: "How long the collector must report the target version and stay healthy without interruption.",
    }),
    targetTimeout: duration.default("30m").meta({
      description:
        "How long a target may go without progress. A new step, download progress or a wait that the host announces resets the timer.",
    }),
    targetMaxTime: duration.optional().meta({ description: "Limit on a target's total time. Unlimited by default." }),
    dataFlow: z.union([z.boolean(), dataFlow]).optional().meta({
      description:
        "Checks that updated hosts still deliver telemetry, and reverts those that do not. On unless it is `false`.",
    }),
    failureThreshold,
    onThreshold: z
      .enum(["pause", "abort", "rollback"])
      .default("pause")
      .meta({ description: "What to do when failures exceed `failureThreshold`." }),
    offline,
    onNewChange: z
      .enum(["supersede", "queue"])
      .default("supersede")
      .meta({
        description:
          "What a newer change to the fleet does to a running rollout: `supersede` replaces it, and `queue` waits " +
          "until it ends (only the newest change is queued). A revert to the last known good state never waits.",
      }),
    maintenanceWindows: z
      .array(window)
      .default([])
      .meta({
        description:
          "Updates start only inside these windows, except for rollbacks, reverts and the first configuration of a host " +
          "without traffic. Targets that have started finish. Overlapping windows are merged. If empty, updates may start at any time.",
      }),
    freezes: z
      .array(freeze)
      .max(100)
      .optional()
      .meta({
        description:
          "Periods in which no new update starts, such as holidays; at most 100. They also apply to running " +
          "rollouts. Rollbacks, reverts and the first configuration of a host without traffic are exempt.",
      }),
    finishInWindow: z
      .boolean()
      .default(false)
      .meta({
        description:
          "Whether to start a target only if it is expected to finish before the window closes. The estimate is " +
          "the 90th percentile of this rollout's targets, initially `healthWait` plus 5 minutes.",
      }),
    spacing: duration.optional().meta({ description: "Minimum time between two offers." }),
    approvalTimeout: duration.optional().meta({
      description:
        "How long to wait for an approval before the rollout pauses. A wave is never approved automatically.",
    }),
  })
  .superRefine((at, context) => {
    const names = at.waves.map((wave) => wave.name);
    at.waves.forEach((wave, k) => {
      if (names.indexOf(wave.name) < k) {
        const message = `an earlier wave is also named ${wave.name}`;
        context.addIssue({ ...refuse("invalid_value", message), path: ["waves", k, "name"] });
      }
      if (wave.upTo === undefined && wave.selector === undefined) {
        const message = "a wave needs upTo, selector or both";
        context.addIssue({ ...refuse("missing_field", message), path: ["waves", k, "upTo"] });
      }
    });
    if (isNothing(at.maxConcurrent)) {
      context.addIssue({ ...refuse("invalid_value", "must be at least 1"), path: ["maxConcurrent"] });
    }
  })
  .meta({
    description: "Controls how a change reaches a fleet's hosts: waves, failure thresholds and maintenance windows.",
  });

/** Whether the share is zero in any spelling: `0`, `"0%"`, `"0.0%"`, `"00"`. Such a limit would allow no offer. */
function isNothing(text: string | number): boolean {
  const value = parseShare(text);
  return value !== undefined && ("count" in value ? value.count : value.percent) === 0;
}

/** kind: Executor, which delivers a release to a host. Secrets are referred to by name only. */
import { z } from "zod";
import { duration, exactlyOne, freeForm, ifThen, refuse } from "./fields.ts";

const url = z
  .string()
  .regex(/^https?:\/\/[^\s/?#]+/, { error: "must be an http or https URL", abort: true })
  .refine((text) => URL.canParse(text), { error: "must be an http or https URL", abort: true })
  .refine((text) => {
    const parsed = URL.parse(text);
    return parsed === null || (parsed.username === "" && parsed.password === "");
  }, "must not contain credentials")
  .meta({ description: "An http or https URL without credentials." });
/** Strict, because a slash or line break in the name could only be a mistake or an attack. */
const envName = z
  .string()
  .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, "must be the name of an environment variable: letters, digits and _");
const fileName = z.string().regex(/^[^\r\n\t]+$/, "must be a file path");

const awx = z
  .strictObject({
    url: url.meta({ description: "Base URL of AWX, without `/api`.", examples: ["https://awx.example.com"] }),
    jobTemplate: z
      .union([z.int().positive(), z.string().min(1)], { error: "must be the ID or the name of a job template" })
      .meta({
        description: "ID or name of the job template that installs the release.",
        examples: ["install-otelcol", 42],
      }),
    tokenFile: fileName.optional().meta({
      description:
        "Path of the file on the server that contains the token. Set exactly one of `tokenFile` and `tokenEnv`.",
    }),
    tokenEnv: envName.optional().meta({
      description: "Name of the server's environment variable that contains the token.",
      examples: ["AWX_TOKEN"],
    }),
    extraVars: freeForm
      .default({})
      .meta({ description: "Free-form variables for the job, in addition to those that the server sets." }),
    verifyTls: z.boolean().default(true).meta({ description: "Whether to verify the TLS certificate of AWX." }),
    pollInterval: duration.optional().meta({ description: "How often to poll the job's status." }),
    timeout: duration.optional().meta({ description: "Timeout for a job." }),
  })
  .superRefine((at, context) => {
    if ((at.tokenFile === undefined) === (at.tokenEnv === undefined)) {
      context.addIssue(refuse("invalid_value", "set exactly one of tokenFile and tokenEnv"));
    }
  })
  .meta({
    description: "For type `awx`: a job template of AWX or Ansible Automation Platform.",
    ...exactlyOne("tokenFile", "tokenEnv"),
  });

const webhook = z
  .strictObject({
    url: url.meta({
      description: "URL that receives the POST request.",
      examples: ["https://deploy.example.com/otelcol"],
    }),
    secretEnv: envName.optional().meta({
      description:
        "Name of the server's environment variable that contains the signing key " +
        "(HMAC-SHA256). Set exactly one of `secretEnv` and `secretFile`.",
      examples: ["DEPLOY_HOOK_SECRET"],
    }),
    secretFile: fileName
      .optional()
      .meta({ description: "Path of the file on the server that contains the signing key." }),
    timeout: duration.optional().meta({ description: "Timeout for one request." }),
    retries: z
      .int()
      .min(0)
      .max(20)
      .optional()
      .meta({ description: "Number of retries for a failed request, at most 20." }),
  })
  .superRefine((at, context) => {
    if ((at.secretFile === undefined) === (at.secretEnv === undefined)) {
      context.addIssue(refuse("invalid_value", "set exactly one of secretFile and secretEnv"));
    }
  })
  .meta({
    description: "For type `webhook`: a signed request with an idempotency key per target and attempt.",
    ...exactlyOne("secretEnv", "secretFile"),
  });

const SECTIONS = ["awx", "webhook"] as const;

/** For editors: each type has its own section and no other. */
const SECTION_RULES = (["updater", ...SECTIONS] as const).map((type) =>
  ifThen(
    { properties: { type: { const: type } }, required: ["type"] },
    {
      ...(type === "updater" ? {} : { required: [type] }),
      properties: Object.fromEntries(SECTIONS.filter((section) => section !== type).map((section) => [section, false])),
    },
  ),
);

export const executorSpec = z
  .strictObject({
    type: z.enum(["updater", "awx", "webhook"]).meta({
      description:
        "`updater` (built in) offers a package to the updater on the host. `awx` " +
        "launches an AWX job. `webhook` sends a signed request.",
    }),
    awx: awx.optional(),
    webhook: webhook.optional(),
  })
  .superRefine((at, context) => {
    for (const section of SECTIONS) {
      if (at.type === section && at[section] === undefined) {
        context.addIssue({ ...refuse("missing_field", `${section} is missing`), path: [section] });
      }
      if (at.type !== section && at[section] !== undefined) {
        const message = `${section} is not valid for an executor of type ${at.type}`;
        context.addIssue({ ...refuse("invalid_value", message), path: [section] });
      }
    }
  })
  .meta({
    description:
      "Delivers a release to a host. The collector's own report decides whether the update " +
      "succeeded. Secrets are referred to by name and never stored in Git.",
    allOf: SECTION_RULES,
  });

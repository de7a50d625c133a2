/** The keys of `artifacts.distributions`. */
import { z } from "zod";
import { BINARY_NAME, DISTRIBUTION_NAME, UPSTREAM_ARCHIVE_PATH } from "../artifact/asset.ts";
import { releaseIndexKeys } from "./release-index.ts";

const text = z.string().min(1, "must not be empty");

const declaration = z.strictObject({
  name: z.string().regex(DISTRIBUTION_NAME, "must be lowercase letters, digits and dashes, for example otelcol-acme"),
  sourceBaseUrl: text.optional(),
  archivePath: text.default(UPSTREAM_ARCHIVE_PATH),
  binary: z.string().regex(BINARY_NAME, "must be a plain file name, for example otelcol-acme").optional(),
  credentials: z
    .strictObject({
      username: z
        .string()
        .regex(/^[^:\p{Cc}]+$/u, "must not be empty or contain a colon")
        .optional(),
      tokenFile: text.optional(),
      tokenEnv: text.optional(),
    })
    .optional(),
  certificateIdentityRegexp: text.optional(),
  certificateOidcIssuer: text.optional(),
  trustedRootFile: text.optional(),
  publicKeys: text.optional(),
  ...releaseIndexKeys,
});
export const distributionDeclarations = z.array(declaration).default([]);

export type Declaration = z.output<typeof declaration>;

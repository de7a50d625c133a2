/** What validation needs from the server's settings. The sync and the preview must use the same options. */
import type { ServerSettings } from "../domain/config/server-config.ts";
import { ownBuildsOf } from "../domain/gitops/checks/check-upstream.ts";
import type { ValidateOptions } from "../domain/gitops/validate.ts";

type Settings = Pick<ServerSettings, "executors"> & Partial<Pick<ServerSettings, "artifacts" | "analysis">>;

export const validationOptionsOf = ({ executors, artifacts, analysis }: Settings): ValidateOptions => ({
  secrets: executors.secrets,
  providers: analysis?.providers.map(({ name }) => name) ?? [],
  ownBuilds: artifacts === undefined ? [] : ownBuildsOf(artifacts),
});

/** Checks the credential for commit statuses without posting one, and reports posts that fail. */
import { shortId } from "../../domain/commit/commit-state.ts";
import type { ServerSettings } from "../../domain/config/server-config.ts";
import { failed, ok, warning } from "../../domain/doctor/findings.ts";
import { plural } from "../../domain/plural.ts";
import { readFailedPost } from "../../store/git-host/status-posts.ts";
import { inspecting } from "../../store/inspect-database.ts";
import { statusClientOf } from "../git-remote.ts";
import { databaseUrlOf } from "../secrets.ts";
import type { Check } from "./check.ts";

const FIX = "Check the Git host, and that the credential may write commit statuses. The server keeps retrying.";

export function commitStatusChecks(settings: ServerSettings): Check[] {
  const client = statusClientOf(settings);
  if (client === undefined) return [];
  const run: Check["run"] = async () => {
    const refusal = await client.probe();
    if (refusal !== undefined) return (refusal.kind === "rate_limited" ? warning : failed)(refusal.message, FIX);
    const post = await databaseUrlOf(settings)
      .then((url) => inspecting(url, readFailedPost))
      .catch(() => null);
    if (post === null) return warning("cannot read which posts have failed", "See the check database.");
    if (post === undefined) return ok("the Git host accepts the credential, and no post is failing");
    return warning(
      `no current status on ${plural(post.unposted, "commit")}; ${shortId(post.commit)}: ${post.error}`,
      FIX,
    );
  };
  return [{ name: "commit-status", fix: FIX, run }];
}

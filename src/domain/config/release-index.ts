/** The keys that say where releases are listed. The `artifacts` section and each declared distribution have them. */
import { z } from "zod";
import type { IndexKeys } from "../artifact/distribution.ts";
import { defaultIndexOf } from "../artifact/index-source.ts";

const text = z.string().min(1, "must not be empty").optional();
export const releaseIndexKeys = { releasesFeedUrl: text, releasesTokenFile: text, releasesTokenEnv: text };

type Keys = z.output<z.ZodObject<typeof releaseIndexKeys>>;
type Finding = [key: keyof Keys, message: string];

/**
 * `inherited` locates the release list if `it` has no `releasesFeedUrl`: by its feed URL, or else by its source URL.
 */
export function releaseIndexFindings(
  it: Keys,
  inherited: { releasesFeedUrl?: string | undefined; sourceBaseUrl: string },
  mode: "production" | "development",
): Finding[] {
  if (it.releasesFeedUrl !== undefined && !isPlainWebUrl(it.releasesFeedUrl))
    return [["releasesFeedUrl", "must be an http or https URL without query, fragment or credentials"]];
  const [key, second] = (["releasesTokenFile", "releasesTokenEnv"] as const).filter((name) => it[name] !== undefined);
  if (second !== undefined) return [[second, "set only one of releasesTokenFile, releasesTokenEnv"]];
  if (key === undefined || !URL.canParse(inherited.sourceBaseUrl)) return [];
  const url = it.releasesFeedUrl ?? inherited.releasesFeedUrl ?? defaultIndexOf(inherited.sourceBaseUrl);
  const protocol = URL.parse(url)?.protocol;
  if (protocol === "https:" || (protocol === "http:" && mode === "development")) return [];
  return [[key, "requires a release list that is read over https (http requires mode: development)"]];
}

function isPlainWebUrl(value: string): boolean {
  const url = URL.parse(value);
  return url !== null && /^https?:$/.test(url.protocol) && url.username + url.password + url.search + url.hash === "";
}

export const indexKeysOf = ({ releasesFeedUrl, releasesTokenFile, releasesTokenEnv }: Keys): IndexKeys => ({
  ...(releasesFeedUrl !== undefined && { releasesFeedUrl }),
  ...(releasesTokenFile !== undefined && { releasesToken: { kind: "file", path: releasesTokenFile } }),
  ...(releasesTokenEnv !== undefined && { releasesToken: { kind: "env", name: releasesTokenEnv } }),
});

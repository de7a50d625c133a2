/** Checks the configuration, and writes the files that the server and the depot read. */
import { existsSync } from "node:fs";
import { chmod, mkdir, readFile } from "node:fs/promises";
import { parseDocument, stringify } from "yaml";
import { parseServerConfig, type ServerSettings } from "../domain/config/server-config.ts";
import { isMapping, type Layout, type Mapping } from "../domain/config/standalone.ts";
import { formatIssue, type ConfigIssue } from "../domain/config/strict-yaml.ts";
import { writeFileWhole } from "../embedded/files.ts";
import { readText } from "../files/read.ts";
import { publicTrustedRoot } from "../verify/public-root.ts";
import { refused } from "./state.ts";

const GENERATED = "# Written at each start of myriarchd standalone. Put changes into settings.yaml.\n";
const SETTINGS_TEMPLATE = `# Any key of docs/reference/configuration.md. It overrides server.yaml at the next start; null removes a key.
# gitops:
#   branch: production
`;
const FLAG_OF: Readonly<Record<string, string>> = { "gitops.url": "--git", "server.publicUrl": "--url" };

/** The operator's `settings.yaml`. */
export async function readSettings(file: string): Promise<Mapping> {
  if (!existsSync(file)) return {};
  const document = parseDocument(await readText(file));
  // Keep only the first line of each error. The others quote the file, which may contain a secret.
  const errors = document.errors.map(({ message }) => `${file}: ${message.split("\n")[0]}`);
  if (errors.length > 0) throw refused(errors.join("\n"));
  const settings: unknown = document.toJS() ?? {};
  if (!isMapping(settings)) throw refused(`${file} must contain one YAML mapping`);
  return settings;
}

/**
 * Validates the configuration by the same rules as a full installation. Issues name the option or `settings.yaml`, not
 * the generated file.
 */
export function checkConfig(
  config: Mapping,
  settings: Mapping,
  layout: Layout,
): { server: ServerSettings; warnings: string[] } {
  const describe = (issue: ConfigIssue): string => {
    if (issue.file !== layout.serverConfig) return formatIssue(issue);
    const [name = "", key = ""] = issue.path.split(".");
    const isSet = isMapping(settings[name]) && key in settings[name];
    return formatIssue({ ...issue, line: 0, file: (isSet ? undefined : FLAG_OF[issue.path]) ?? layout.settings });
  };
  const result = parseServerConfig(stringify(config), layout.serverConfig, process.env);
  if (!result.ok) throw refused(result.issues.map(describe).join("\n"));
  return { server: result.settings, warnings: result.warnings.map(describe) };
}

/** Creates the private folders, the settings file and Sigstore's public trusted root. */
export async function prepareFolder(layout: Layout): Promise<void> {
  // Under root, other accounts can traverse the data folder, as PostgreSQL's must. So each subfolder is private.
  for (const folder of [layout.secrets, layout.enroll, layout.depot, layout.work, layout.logs]) {
    await mkdir(folder, { recursive: true });
    await chmod(folder, 0o700);
  }
  if (!existsSync(layout.settings)) await writeFileWhole(layout.settings, SETTINGS_TEMPLATE, 0o600);
  // Write the root only if it changed, because the server uses the file's date to warn about its age.
  const root = publicTrustedRoot();
  if (!existsSync(layout.trustedRoot) || (await readFile(layout.trustedRoot, "utf8")) !== root)
    await writeFileWhole(layout.trustedRoot, root);
}

export const writeConfig = (file: string, config: Mapping): Promise<void> =>
  writeFileWhole(file, GENERATED + stringify(config, { lineWidth: 0, aliasDuplicateObjects: false }), 0o600);

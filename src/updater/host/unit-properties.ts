/** The output of `systemctl show`. */

/** The properties by name. Multiple values of one property are joined with newlines. */
export function parseUnitProperties(output: string): Map<string, string> {
  const properties = new Map<string, string>();
  for (const line of output.split("\n")) {
    const at = line.indexOf("=");
    if (at < 1) continue;
    const [name, value] = [line.slice(0, at), line.slice(at + 1)];
    const before = properties.get(name);
    properties.set(name, before === undefined ? value : `${before}\n${value}`);
  }
  return properties;
}

/** The unit's environment files, in order. */
export const environmentFilesOf = (properties: ReadonlyMap<string, string>): { file: string; isOptional: boolean }[] =>
  Array.from(
    (properties.get("EnvironmentFiles") ?? "").matchAll(/^(.+) \(ignore_errors=(yes|no)\)$/gm),
    ([, file = "", optional]) => ({ file, isOptional: optional === "yes" }),
  );

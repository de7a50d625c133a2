/** A control node that runs the real `ansible-playbook` with the inventory and the command of the docs. */
import { readFile, symlink, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { parseDocument } from "yaml";
import { logTail } from "../../../src/embedded/child.ts";
import { CLONE, startScript, stepOf } from "../../support/page-steps.ts";
import type { Host } from "./host.ts";
import { site } from "./site.ts";
import { allowSsh } from "./ssh.ts";

const PAGE = "docs/operate/enrollment.md";

/** `changed` is the number of changed tasks, for each host in the recap. */
type Played = { code: number | null; output: string; changed: Record<string, number> };
type Play = (variables?: object, options?: string) => Promise<Played>;

export async function openControlNode(hosts: readonly Host[], common: object): Promise<Play> {
  const home = join(site().folder, `control-${hosts[0]?.name}`);
  await allowSsh(home, hosts);
  await symlink(join(CLONE, "deploy"), join(home, "deploy"));
  const inventory = parseDocument(/```yaml\n(.*?)```/s.exec(await readFile(join(CLONE, PAGE), "utf8"))?.[1] ?? "");
  inventory.setIn(["collectors", "hosts"], Object.fromEntries(hosts.map(({ name }) => [name, null])));
  inventory.setIn(["collectors", "vars", "myriarch_packages_dir"], site().downloads);
  await writeFile(join(home, "inventory.yml"), inventory.toString());
  const env = {
    HOME: home,
    LANG: "C.UTF-8",
    PATH: `${join(home, "bin")}${delimiter}${process.env["PATH"]}`,
    // A persistent SSH connection would outlive the test. Pipelining and the config file reduce CPU use.
    ANSIBLE_SSH_ARGS: "-o ControlMaster=no",
    ANSIBLE_PIPELINING: "true",
    ANSIBLE_CONFIG: join(home, "ansible.cfg"),
  };
  await writeFile(env.ANSIBLE_CONFIG, "[defaults]\ninternal_poll_interval = 0.05\n");
  let runs = 0;
  return async (variables = {}, options = "") => {
    await writeFile(join(home, "variables.json"), JSON.stringify({ ...common, ...variables }));
    const command = `${stepOf(PAGE, "Ansible").trim()} -e @variables.json ${options}`;
    const child = await startScript({ cwd: home, logs: home, env }, `play-${++runs}`, command);
    const { code } = await child.exited;
    const output = logTail(child, Infinity);
    const recap = Array.from(
      output.matchAll(/^(\S+) +: ok=\d+ +changed=(\d+)/gm),
      ([, name = "", count]) => [name, Number(count)] as const,
    );
    return { code, output, changed: Object.fromEntries(recap) };
  };
}

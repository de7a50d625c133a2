/** The contexts file, the precedence of settings, and that tokens are never printed. */
import { chmod, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { myrctl, type Said } from "../../test/support/myrctl.ts";
import { findConnection } from "./connection.ts";

const TOKEN = "myr_api_planted-secret";
let folder: string;
let env: NodeJS.ProcessEnv;
let file: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "contexts-"));
  file = join(folder, "config", "myriarch", "myrctl.yaml");
  env = { XDG_CONFIG_HOME: join(folder, "config") };
  await writeFile(join(folder, "lab.token"), `${TOKEN}-lab\n`);
});
afterEach(async () => rm(folder, { recursive: true }));

const run = (...args: string[]): Promise<Said> => myrctl(["config", ...args], env, false, TOKEN);
const setProd = () => run("set-context", "prod", "--server", "https://fleet.example.com/ui", "--token-stdin");
const setLab = () =>
  run("set-context", "lab", "--server", "http://lab:8080", "--token-file", join(folder, "lab.token"));

describe("the contexts file", () => {
  test("is readable only by its owner, and the first context becomes current", async () => {
    expect((await setProd()).out.replace(file, "FILE")).toMatchInlineSnapshot(`
      "Context prod saved to FILE. It is the current context.
      "
    `);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect((await setLab()).out.replace(file, "FILE")).toMatchInlineSnapshot(`
      "Context lab saved to FILE.
      "
    `);
    expect((await run("current-context")).out).toBe("prod\n");
    expect((await stat(file)).mode & 0o777).toBe(0o600);
  });

  test("never has its tokens printed", async () => {
    await setProd();
    await setLab();
    const shown = await Promise.all([
      run("get-contexts"),
      myrctl(["config", "get-contexts", "-o", "json"], env),
      myrctl(["config", "get-contexts", "-o", "yaml"], env),
      run("use-context", "lab"),
      run("use-context", "nowhere"),
      run("delete-context", "lab"),
    ]);
    expect(JSON.stringify(shown)).not.toContain("planted-secret");
    expect(shown[0]?.out).toBe(
      [
        "CURRENT  NAME  SERVER                     TOKEN".padEnd(44 + join(folder, "lab.token").length - 2) + "  CA",
        `*        prod  https://fleet.example.com  ${"(stored) ".padEnd(join(folder, "lab.token").length)}  -`,
        `         lab   http://lab:8080            ${join(folder, "lab.token")}  -`,
        "",
      ].join("\n"),
    );
  });

  test("keeps comments, and unknown keys are reported", async () => {
    await setProd();
    const text = await readFile(file, "utf8");
    await writeFile(file, `# mine\n${text}`);
    await setLab();
    expect(await readFile(file, "utf8")).toMatch(/^# mine\n/);
    await writeFile(file, `${text}colour: red\n`);
    expect(await run("get-contexts")).toMatchObject({ code: 2, err: expect.stringContaining("unknown keys: colour") });
  });

  test("is neither used nor quoted if others can read it or it is not YAML", async () => {
    await setProd();
    await writeFile(file, `${await readFile(file, "utf8")}: [${TOKEN}`);
    const broken = await run("get-contexts");
    expect(broken).toMatchObject({ code: 2, err: expect.stringContaining("is not valid YAML") });
    expect(broken.err).not.toContain("planted-secret");
    const open = join(folder, "open.yaml");
    await writeFile(open, "contexts: {}\n");
    await chmod(open, 0o644);
    const said = await myrctl(["config", "get-contexts"], { MYRIARCH_CONFIG: open });
    expect(said).toMatchObject({
      code: 2,
      err: expect.stringContaining(`chmod 600 ${open}`) as string,
    });
  });

  test("keeps other contexts when one changes, and a token file replaces a stored token", async () => {
    await setProd();
    await setLab();
    await run("set-context", "prod", "--token-file", join(folder, "lab.token"));
    const text = await readFile(file, "utf8");
    expect(text).not.toContain(TOKEN.concat("\n"));
    expect(text).toContain("http://lab:8080");
  });

  test.each([
    [["set-context", "new"], "needs --server URL"],
    [["set-context", "new", "--server", "ftp://x"], "not an http or https URL"],
    [["set-context", "a b", "--server", "http://x"], "invalid context name"],
    [["set-context", "new", "--server", "http://x", "--token-stdin", "--token-file", "x"], "not both"],
    [["use-context", "prdo"], "context prdo not found"],
  ])("is not written by config %j, which exits with 2", async (args, says) => {
    const said = await run(...args);
    expect(said).toMatchObject({ code: 2, err: expect.stringContaining(says) });
    await expect(stat(file)).rejects.toThrow("ENOENT");
  });
});

describe("precedence", () => {
  const chosen = async (options: object = {}, more: NodeJS.ProcessEnv = {}): Promise<string> => {
    const it = await findConnection(options, { ...env, ...more });
    return `${it.server} ${it.token.slice(-4)}`;
  };
  test("options, then --context, then variables, then the current context", async () => {
    await setProd();
    await setLab();
    const other = join(folder, "other.token");
    await writeFile(other, "myr_api_other\n");
    const variables = { MYRIARCH_SERVER: "http://var", MYRIARCH_TOKEN_FILE: other };
    expect(await chosen()).toBe("https://fleet.example.com cret");
    expect(await chosen({ context: "lab" })).toBe("http://lab:8080 -lab");
    expect(await chosen({}, variables)).toBe("http://var ther");
    expect(await chosen({ context: "lab" }, variables)).toBe("http://lab:8080 -lab");
    expect(await chosen({ server: "http://opt", tokenFile: other, context: "lab" }, variables)).toBe("http://opt ther");
  });
  test("a context's token is never sent to another server", async () => {
    await setProd();
    await expect(chosen({ server: "http://evil" })).rejects.toThrow(/prod.*https:/);
    await expect(chosen({}, { MYRIARCH_SERVER: "http://evil" })).rejects.toThrow(/prod.*https:/);
  });
});

/**
 * Reserves the ports for a quickstart data folder. If the quickstart chose them, another test could take one before it
 * is bound.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { lowPort } from "./low-port.ts";

const NAMES = [
  ["server", "metrics", "postgres", "temporal", "temporal-ui"],
  ["depot-1", "depot-2", "depot-3"].flatMap((depot) => [`${depot}-control`, `${depot}-read`]),
  ["demo-1", "demo-2"].flatMap((host) => [
    `${host}-collector`,
    `${host}-supervisor`,
    `${host}-metrics`,
    `${host}-counts`,
  ]),
].flat();

/** Call it before the first start. Returns the server's port. */
export async function reserveStagePorts(dataDir: string): Promise<number> {
  const ports: Record<string, number> = {};
  for (const name of NAMES) ports[name] = await lowPort();
  await mkdir(dataDir, { recursive: true });
  await writeFile(join(dataDir, "ports.json"), JSON.stringify(ports));
  return ports["server"] ?? 0;
}

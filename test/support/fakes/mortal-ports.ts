import { writeFileSync } from "node:fs";
import { systemFiles, TEMPORARY, type Files } from "../../../src/updater/disk/files.ts";
import type { ServiceManager } from "../../../src/updater/host/service.ts";

/**
 * Simulates a kill -9 before side effect number `at`: that file or service operation and all later ones throw instead.
 */
export class Mortal {
  effects = 0;
  readonly names: string[] = [];
  private readonly at: number;
  constructor(at: number) {
    this.at = at;
  }
  get dead(): boolean {
    return this.effects >= this.at;
  }
  live(name: string): void {
    if (this.dead) throw new Error("dead");
    this.effects++;
    this.names.push(name);
    if (this.dead) throw new Error("dead");
  }
  files(): Files {
    const guard =
      <A extends [string, ...unknown[]], R>(name: string, work: (...args: A) => Promise<R>) =>
      async (...args: A): Promise<R> => {
        this.live(`${name} ${args[0]}`);
        return await work(...args);
      };
    return {
      ...systemFiles,
      writeDurably: async (path, data, mode, owner) => {
        // A kill during a write leaves a half-written temporary file next to the old one.
        if (this.effects === this.at - 1) writeFileSync(`${path}${TEMPORARY}dead`, data.slice(0, data.length / 2));
        this.live(`write ${path}`);
        await systemFiles.writeDurably(path, data, mode, owner);
      },
      rename: guard("rename", systemFiles.rename),
      replaceSymlink: async (target, path) => {
        if (this.effects === this.at - 1) writeFileSync(`${path}${TEMPORARY}dead`, "");
        this.live(`symlink ${path}`);
        await systemFiles.replaceSymlink(target, path);
      },
      copyDurably: guard("copy", systemFiles.copyDurably),
      remove: guard("remove", systemFiles.remove),
      makeFolder: guard("folder", systemFiles.makeFolder),
      create: async (path, mode) => {
        this.live(`create ${path}`);
        const file = await systemFiles.create(path, mode);
        return { ...file, write: async (chunk) => (this.live(`chunk ${path}`), await file.write(chunk)) };
      },
    };
  }
  service(real: ServiceManager): ServiceManager {
    const guard = (name: string, work: () => Promise<void>) => async () => (this.live(name), await work());
    return { ...real, start: guard("start", real.start), stop: guard("stop", real.stop) };
  }
}

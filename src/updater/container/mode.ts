/** Container mode: at startup, the volume is seeded from the image. */
import type { UpdaterSettings } from "../config.ts";
import type { HostDeps } from "../install/install-deps.ts";
import type { RecoverDeps } from "../recovery/recover.ts";
import type { StateFolder } from "../disk/state-file.ts";
import { createSeedMemory } from "./seed-memory.ts";
import { seedFromImage } from "./seed.ts";

export type ContainerMode = {
  seedTakenBack: NonNullable<RecoverDeps["seedTakenBack"]>;
  /** Seeds the volume from the image if needed. Returns the version of the image's collector, if it has one. */
  seed: (signal: AbortSignal, runsFromImage?: boolean) => Promise<string | undefined>;
};

/** Returns undefined if the configuration has no `container` section. */
export function openContainer(
  settings: Pick<UpdaterSettings, "container">,
  host: HostDeps,
  folder: StateFolder,
): ContainerMode | undefined {
  const { container } = settings;
  if (container === undefined) return undefined;
  const memory = createSeedMemory(folder);
  return {
    seedTakenBack: async ({ version, binarySha256 }, cause) =>
      await memory.note({ version, binarySha256 }, "taken_back", cause),
    seed: async (signal, runsFromImage = false) => {
      const { imageDir, imagePrecedence: precedence } = container;
      if (imageDir === undefined) return undefined;
      const { imageVersion, seeding } = await seedFromImage(
        { host, memory, imageDir, precedence, runsFromImage },
        signal,
      );
      if (seeding.do === "seeded") host.log.info({ version: seeding.version }, "the image's collector is active");
      return imageVersion;
    },
  };
}

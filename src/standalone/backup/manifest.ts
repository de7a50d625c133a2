/** The last file of a backup, which says what the backup has. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { dumpSchema } from "../../store/dump.ts";

/** The folder in the archive with the manifest and the dump. The other files have their paths in the data folder. */
export const DUMP = ".myriarch-backup";
export const MANIFEST = `${DUMP}/manifest.json`;

const schema = z.object({
  format: z.literal(1),
  createdAt: z.string(),
  /** The paths of the original data folder, as given and without links. */
  folders: z.array(z.string()),
  /** Absent if the database is external. */
  database: dumpSchema.optional(),
  /** The SHA-256 of every other file. */
  files: z.record(z.string(), z.string()),
});
export type Manifest = z.output<typeof schema>;

/** Throws unless every file of the manifest was unpacked unchanged. */
export async function checkManifest(unpacked: string, hashes: ReadonlyMap<string, string>): Promise<Manifest> {
  const manifest = schema.safeParse(JSON.parse(await readFile(join(unpacked, MANIFEST), "utf8"))).data;
  if (manifest === undefined) throw new Error("its format is unknown. Restore it with the release that made it");
  for (const [name, hash] of Object.entries(manifest.files))
    if (hashes.get(name) !== hash) throw new Error(`the archive is damaged: ${name} is missing or changed`);
  return manifest;
}

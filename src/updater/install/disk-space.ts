/**
 * Checks for disk space before an update writes: for the archive in the state folder, and for the unpacked collector
 * in the installation. The two may share a file system.
 */
import type { Step } from "../../domain/brand.ts";
import { diskFull } from "../../domain/updater/step-error.ts";
import { deviceOf, mountPointOf } from "../disk/find-filesystem.ts";
import type { Files } from "../disk/files.ts";

type Free = Pick<Files, "freeBytes">;

/** Throws (class `disk_full`) unless `bytes` are free below `folder`. */
export async function requireDiskSpace(
  files: Free,
  folder: string,
  bytes: number,
  what: string,
  step: Step,
): Promise<void> {
  const free = await files.freeBytes(folder);
  if (bytes <= free) return;
  const disk = `the file system mounted at ${await mountPointOf(folder)}`;
  throw diskFull(step, `not enough space in ${folder} for ${what}: ${bytes} bytes needed, ${free} free on ${disk}`);
}

/**
 * Checks before a download, of which `missingBytes` remain. The unpacked size is not known yet, so the archive's size
 * serves as a lower bound.
 */
export async function requireDiskSpaceToFetch(
  size: { archiveBytes: number; missingBytes: number },
  folders: { spool: string; install: string },
  files: Free,
): Promise<void> {
  const { archiveBytes, missingBytes } = size;
  await requireDiskSpace(files, folders.spool, missingBytes, "the archive", "downloading");
  const [spool, install] = await Promise.all([deviceOf(folders.spool), deviceOf(folders.install)]);
  const bytes = spool === install ? archiveBytes + missingBytes : archiveBytes;
  await requireDiskSpace(files, folders.install, bytes, "the unpacked collector", "downloading");
}

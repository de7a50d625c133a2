/** The folder with the files of one attempt. It is removed when the attempt ends, and before a rollback. */
import { join } from "node:path";

type Folders = { stateDir: string };

export const spoolOf = ({ stateDir }: Folders): string => join(stateDir, "spool");

/** The supervisor's next start removes this file instead of running `prepare-supervisor`. */
export const preparedMarkOf = (folders: Folders): string => join(spoolOf(folders), "supervisor-prepared");

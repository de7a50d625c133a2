/** The ports through which the updater changes a host. */
import { performDirectly, type Perform } from "./disk/effect.ts";
import { systemFiles, type Files } from "./disk/files.ts";
import type { ServiceManager } from "./host/service.ts";

export type HostPorts = {
  files: Files;
  /** Runs the side effects of a service manager, such as signals and process starts. */
  perform: Perform;
  service: (real: ServiceManager) => ServiceManager;
};

/** Creates the ports for the updater's folders. Only a test entry point supplies one, to inject faults. */
export type CreatePorts = (folders: { state: string; install: string }) => HostPorts;

export const systemPorts: HostPorts = { files: systemFiles, perform: performDirectly, service: (real) => real };

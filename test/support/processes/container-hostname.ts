/**
 * Loaded with `node --import` to make `os.hostname()` return HOSTNAME, as in a container. Replicas name their staging
 * queues after the host name, and changing the real one needs root.
 */
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

const name = process.env["HOSTNAME"] ?? os.hostname();
os.hostname = () => name;
syncBuiltinESMExports();

/**
 * For `node --import`: the host name is that of HOSTNAME, as in a container. Replicas name their staging queues by it, and
 * a real host name of one's own needs root.
 */
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

const name = process.env["HOSTNAME"] ?? os.hostname();
os.hostname = () => name;
syncBuiltinESMExports();

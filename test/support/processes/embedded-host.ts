/**
 * A program for tests to kill. It starts the embedded services in the folder given as the first argument, prints their
 * addresses in one ready line, and shuts down as the quickstart does. A second argument names a script to run with
 * `startProgram`.
 */
import { startProgram } from "../../../src/embedded/program.ts";
import { startServices } from "../../../src/embedded/services.ts";
import { untilEnd } from "../../../src/embedded/until-end.ts";

const [dataDir, script] = process.argv.slice(2);
if (dataDir === undefined) throw new Error("which data folder?");
const ended = untilEnd(() => process.exit(130));
const services = await startServices({ dataDir, log: (line) => console.log(line) });
const program =
  script === undefined
    ? undefined
    : await startProgram({ name: "ours", script, args: [services.folder.path], dataDir: services.folder.path });
const { databaseUrl, temporalAddress, temporalUiUrl } = services;
console.log(JSON.stringify({ ready: true, databaseUrl, temporalAddress, temporalUiUrl, url: program?.ready.url }));
const { reason } = await ended;
console.log(`ending: ${reason}`);
await program?.stop();
await services.stop();

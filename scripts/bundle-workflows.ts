/** Bundles the workflows ahead of time, for a clone that is read-only at run time. */
import { workflowBundle } from "../src/server/workflow-bundle.ts";

const say = (fields: object, message: string): void => console.log(message, JSON.stringify(fields));
await workflowBundle({ info: say, warn: say });

/**
 * `print-counts.ts <file> <exit status so far>` prints the failures in a counts file, then the total line. A nonzero
 * status without a recorded failure counts as one failure, since the program may have crashed before recording it.
 */
import { countLine, readCounts } from "./testing/counts.ts";
import { summarizeFailures } from "./testing/failures.ts";

const [file, status] = process.argv.slice(2);
if (file === undefined) throw new Error("usage: print-counts FILE");
const { counts: sum, failures } = readCounts(file);
for (const failure of summarizeFailures(failures)) console.log(failure);
console.log(countLine(status !== "0" && sum.failed === 0 ? { ...sum, failed: 1 } : sum));

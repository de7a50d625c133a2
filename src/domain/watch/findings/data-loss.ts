/** Checks for settings that lose or repeat data during an outage, an overload or a restart. */
import { rowOf } from "../../collector/id.ts";
import { isHostBound, isLimiter, readsLines } from "../../data-flow/components.ts";
import { listText } from "../../plural.ts";
import { valueAt } from "../../value-at.ts";
import { hiddenReason } from "../unseen.ts";
import type { Check, Finding } from "./finding.ts";
import { isUnset } from "./running-config.ts";

const NAMED_PIPELINES = 5;

const missingLimiter: Check = ({ pipelines, components, find }) => {
  // The extension of that name protects receivers instead of pipelines.
  if (components.some(({ section, id }) => section === "extensions" && isLimiter(id))) return [];
  const inputsOf = (ids: readonly string[]): string[] =>
    ids.filter((id) => find("receivers", id) !== undefined && !rowOf("receivers", id).isIdle);
  const unlimited = pipelines.filter(
    ({ receivers, processors }) =>
      inputsOf(receivers).length > 0 && processors.every((id) => !isLimiter(id) && hiddenReason(id) === undefined),
  );
  if (unlimited.length === 0) return [];
  const names = unlimited.map(({ id }) => id).toSorted();
  const more = names.length > NAMED_PIPELINES ? [`${names.length - NAMED_PIPELINES} more`] : [];
  // Senders decide how much a listener gets. A scraper's load is steady.
  const isPushedTo = unlimited.some(({ receivers }) => inputsOf(receivers).some((id) => !isHostBound(id)));
  return [
    {
      code: "memory_limiter_missing",
      risk: isPushedTo ? "medium" : "low",
      path: "service.pipelines",
      message: `no memory_limiter protects ${listText([...names.slice(0, NAMED_PIPELINES), ...more])}, so an overload can end in an out-of-memory kill`,
      advice: "Make memory_limiter the first processor of each pipeline.",
    },
  ];
};

const noResilience: Check = ({ components, isExact }) =>
  components.flatMap(({ section, id, settings }) => {
    if (section !== "exporters") return [];
    const { retries, queues } = rowOf(section, id);
    const found: Finding[] = [];
    const retry = valueAt(settings, ["retry_on_failure"]);
    if (retries && valueAt(retry, ["enabled"]) === false)
      found.push({
        code: "retry_off",
        risk: "high",
        path: `exporters.${id}.retry_on_failure`,
        message: `${id} does not retry a failed export, so a short outage of the backend can lose data`,
        advice: "Remove enabled: false.",
      });
    const queue = valueAt(settings, ["sending_queue"]);
    // Null means off in a dump with defaults, and on in a file. The oldest collectors report their file.
    const isDumpedOff = queue === null && !isExact && valueAt(retry, ["multiplier"]) !== undefined;
    if (queues && (isDumpedOff || valueAt(queue, ["enabled"]) === false))
      found.push({
        code: "queue_off",
        risk: "medium",
        path: `exporters.${id}.sending_queue`,
        message: `${id} has no queue, so a slow backend blocks its pipelines`,
        advice: "Remove enabled: false. Keep it if the senders must wait for the backend.",
      });
    return found;
  });

const rereadFiles: Check = (config) =>
  config.components
    .filter(({ id, settings }) => readsLines(id) && valueAt(settings, ["start_at"]) === "beginning")
    .filter(({ settings }) => isUnset(config, settings, "storage") && !valueAt(settings, ["delete_after_read"]))
    .map(({ id }) => ({
      code: "file_offsets_not_stored",
      risk: "medium",
      path: `receivers.${id}.start_at`,
      message: `${id} starts at the beginning and stores no offsets, so each restart sends all files again`,
      advice: "Set storage to a file_storage extension.",
    }));

export const DATA_LOSS_CHECKS = [missingLimiter, noResilience, rereadFiles];

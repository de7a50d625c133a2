/** Recognizes Helm's inputs, which do not contain the configuration that a collector runs. */
import { writtenPipelines } from "../../collector/config.ts";
import { isMap } from "../../agents/config-compare.ts";
import { ImportRefused } from "../refused.ts";

export const HELM_ROUTE = "helm template RELEASE CHART --values VALUES | myrctl import -";

const VALUES_KEY =
  /^(?:mode|presets|image|config|alternateConfig|collectors|clusterName)$|(?:opentelemetry|otel).?collector/i;
const CHART_ACTION = /^[^#\n]*\{\{-?(?:[^{}\n]{0,200}\.(?:Values|Release|Chart|Files)\.|\s*include ")/m;

function isHelmValues(data: unknown): boolean {
  if (!isMap(data) || writtenPipelines(data) !== undefined) return false;
  return !Object.hasOwn(data, "receivers") && Object.keys(data).some((key) => VALUES_KEY.test(key));
}

export function refuseHelmValues(data: unknown, file: string): void {
  if (!isHelmValues(data)) return;
  throw new ImportRefused(
    `${file} looks like Helm values. The chart's defaults and presets are not in the file, so import the rendered chart:\n  ${HELM_ROUTE}`,
  );
}

export function refuseHelmTemplate(text: string, file: string): void {
  if (CHART_ACTION.test(text))
    throw new ImportRefused(`${file} is a template of a Helm chart. Import the rendered chart:\n  ${HELM_ROUTE}`);
}

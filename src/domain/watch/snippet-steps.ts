/** The steps that apply a watch snippet. A collector restarts only after it is known to accept the snippet. */
import { shellWord } from "../shell-word.ts";
import type { SnippetBase, SnippetTarget } from "./snippet-base.ts";
import { probeOption } from "./snippet-support.ts";

export type SnippetStep = { text: string; command?: string };
/** `isAccepted`: the pods' image is known to accept the snippet. */
type Plan = {
  target: SnippetTarget;
  base: SnippetBase | undefined;
  isExact: boolean;
  isAccepted: boolean;
  file: string | undefined;
};

/** A file can be copied to a host with another collector, so the check is never left out. */
const fileSteps = (file: string): SnippetStep[] => [
  {
    text: `On each host, check that the collector accepts the snippet, saved as ${file}. Use the collector's own binary, account and variables.`,
    command: `otelcol-contrib validate --config CONFIG --config ${file}`,
  },
  { text: `If the check passes, restart the collector with --config ${file} as its last configuration.` },
];

export function applySteps({ target, base, isExact, isAccepted, file = "watch.yaml" }: Plan): SnippetStep[] {
  if (target === "file") return fileSteps(shellWord(file));
  const apply = applyStep(target, base?.resource, shellWord(file));
  if (isAccepted) return [apply];
  const image = base?.image !== undefined && PINNED_IMAGE.test(base.image) ? base.image : undefined;
  const check =
    `kubectl run myriarch-check -n ${base?.resource?.namespace ?? "NAMESPACE"} --rm -i --restart=Never ` +
    `--image=${image ?? "IMAGE"} -- validate '${probeOption(isExact)}'`;
  const which = image === undefined ? " IMAGE is the one that the collector's pods run now." : "";
  const text = `${apply.text} Do that only if the image passes the check in this command, or the pods will not start.${which}`;
  return [{ text, command: `${check} &&\n${apply.command}` }];
}

/** An image with a tag or a digest, which is safe to insert into a shell command. */
const PINNED_IMAGE = /^\w[\w.:/@-]*:[\w.-]+$/;

function applyStep(
  target: "helm" | "operator",
  resource: SnippetBase["resource"],
  file: string,
): Required<SnippetStep> {
  if (target === "helm")
    return {
      text: `Upgrade the release with the snippet, saved as ${file}, as its last values file. CURRENT is the installed version of the chart, and VALUES has all values of the release.`,
      command: `helm upgrade RELEASE open-telemetry/opentelemetry-collector --version CURRENT -n NAMESPACE -f VALUES -f ${file}`,
    };
  const { name = "NAME", namespace = "NAMESPACE" } = resource ?? {};
  return {
    text: `Patch the resource with the snippet, saved as ${file}.`,
    command: `kubectl patch opentelemetrycollectors.v1beta1.opentelemetry.io ${name} -n ${namespace} --type merge --patch-file ${file}`,
  };
}

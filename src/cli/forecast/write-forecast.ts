/** `myrctl forecast --write`: declares each fleet's figures in its policy. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { configurationKey } from "../../domain/forecast/configuration-key.ts";
import { declarationsOf, withDeclarations } from "../../domain/forecast/declare.ts";
import type { FleetForecast } from "../../domain/forecast/report.ts";
import type { Fleet, GitObject } from "../../domain/gitops/kinds.ts";
import { gateOf, type Declaration } from "../../domain/gitops/kinds/data-flow.ts";
import { canonicalJson } from "../../domain/gitops/parse/plain-json.ts";
import { BUILT_IN, findObject, policyOf } from "../../domain/gitops/snapshot.ts";
import { isBlocking, type Verdict } from "../../domain/gitops/validate.ts";
import { plural, listText } from "../../domain/plural.ts";
import { sha256 } from "../repo/configurations.ts";
import { CannotRun, type ReadRevision } from "../repo/revision.ts";
import { runValidator, type Running } from "../repo/validation.ts";
import { lostIn } from "../../domain/forecast/accepted-losses.ts";
import { shellWord } from "../../domain/shell-word.ts";
import { MASKED_VALUES } from "../../domain/forecast/compare-stream.ts";
import { visible } from "../output/terminal.ts";

type Target = {
  folder: string;
  revision: ReadRevision;
  verdict: Verdict;
  margin: string | undefined;
  accepted: readonly string[];
  /** The server has said which commit the hosts run. */
  knowsHosts: boolean;
};
/** One sentence for each fleet that was declared, and for each change that was not. */
export type Written = { declared: string[]; refused: string[] };

const NO_POLICY = `nothing was declared, because the fleet has no RolloutPolicy to write to. Add one named ${BUILT_IN.policy}, with spec: {}.`;
const NO_GATE = "no canary would check the forecast. Remove dataFlow: false from the fleet's RolloutPolicy.";

/** Writes nothing unless the result is valid and differs only in its forecasts. Throws CannotRun. */
export async function writeForecasts(
  forecasts: readonly FleetForecast[],
  target: Target,
  running: Running,
): Promise<Written> {
  const { folder, revision, verdict, margin } = target;
  // The advice below shows a name without its control characters.
  const accepted = target.accepted.map((it) => forecasts.flatMap(lostIn).find((name) => visible(name) === it) ?? it);
  const keyOf = (fleet: Fleet | undefined): string => (fleet ? configurationKey(verdict.objects, fleet, sha256) : "");
  const texts = new Map<string, string>();
  const written: Written = { declared: [], refused: [] };
  const unknown = accepted.filter((it) => !forecasts.flatMap(lostIn).includes(it));
  if (unknown.length > 0)
    throw new CannotRun(
      `--accept-loss names ${listText(unknown)}, which the sample does not lose. No file was changed.`,
    );
  for (const forecast of forecasts) {
    const name = forecast.fleet;
    const lost = lostIn(forecast).filter((it) => !accepted.includes(it));
    if (lost.length > 0) {
      const flags = lost.map((it) => `--accept-loss ${shellWord(it)}`).join(" ");
      written.refused.push(
        `${name}: nothing was declared, because the change loses the name, or all the data of a signal, for ${listText(lost)}. Fix the change, or if that is intended, add: ${flags}`,
      );
      continue;
    }
    const fleet = findObject(verdict, "Fleet", name);
    const policy = fleet && findObject(verdict, "RolloutPolicy", policyOf(verdict, fleet).name);
    const entries = declarationsOf(forecast, keyOf(fleet), margin);
    written.refused.push(...withoutFigure(forecast));
    const gate = policy && gateOf(policy.spec);
    const hasOld = gate?.expected?.some(
      (it) => it.fleet === name && it.forecast !== undefined && it.forecast.configuration !== keyOf(fleet),
    );
    if (entries.length === 0 && hasOld !== true) continue;
    if (policy === undefined || gate === undefined) {
      written.refused.push(`${name}: ${policy === undefined ? NO_POLICY : NO_GATE}`);
      continue;
    }
    const { file } = policy.source;
    const isObsolete = (it: Declaration): boolean =>
      it.fleet === name || it.forecast?.configuration !== keyOf(findObject(verdict, "Fleet", it.fleet ?? ""));
    const text = withDeclarations(
      texts.get(file) ?? (await readFile(join(folder, file), "utf8")),
      policy.name,
      entries,
      isObsolete,
    );
    if (text === undefined) throw cannotEdit(revision.shown(file), "dataFlow comes from an alias or a merge key");
    texts.set(file, text);
    if (!target.knowsHosts) written.declared.push(...removedLosses(name, gate.expected ?? [], accepted));
    written.declared.push(
      `${name}: wrote ${plural(entries.length, "forecast")} to ${revision.shown(file)}. Commit it with the change.`,
    );
  }
  if (texts.size > 0) await requireSameOtherwise(texts, target, running);
  for (const [file, text] of texts) await writeFile(join(folder, file), text);
  return written;
}

function removedLosses(fleet: string, old: readonly Declaration[], accepted: readonly string[]): string[] {
  const lost = old
    .flatMap((it) => (it.fleet === fleet ? (it.forecast?.lostServices ?? []) : []))
    .filter((it) => !accepted.includes(it));
  const advice = "If that change has not reached every host, repeat the command with a server and without --against.";
  return lost.length === 0
    ? []
    : [
        `${fleet}: warning: this removes the earlier acceptance of the loss of ${listText([...new Set(lost)])}. ${advice}`,
      ];
}

function withoutFigure({ fleet, streams, effects }: FleetForecast): string[] {
  if (streams.length === 0 && effects.some(({ code }) => code === MASKED_VALUES))
    return [`${fleet}: nothing was declared, because the masked sample cannot show the effect.`];
  return streams.flatMap(({ signal, exporter, items }) =>
    items === null
      ? `${fleet}: ${signal} to ${exporter} were not declared, because there is no figure for them. Use a sample of real data, or declare the change by hand.`
      : [],
  );
}

const cannotEdit = (file: string, reason: string): CannotRun =>
  new CannotRun(`cannot write the forecast to ${file}: ${reason}. No file was changed.`);

async function requireSameOtherwise(
  texts: ReadonlyMap<string, string>,
  { revision, verdict }: Target,
  running: Running,
): Promise<void> {
  const files = revision.files.map((file) => {
    const text = texts.get(file.path);
    const bytes = text === undefined ? undefined : new TextEncoder().encode(text);
    return bytes === undefined ? file : { ...file, bytes, size: bytes.length };
  });
  const { issues, objects } = await runValidator({ ...revision, files }, running);
  const error = issues.find(isBlocking);
  if (error !== undefined) throw cannotEdit(revision.shown(error.file), error.message);
  if (withoutForecasts(objects) !== withoutForecasts(verdict.objects))
    throw cannotEdit([...texts.keys()].map(revision.shown).join(", "), "the edit would change other settings");
}

const withoutForecasts = (objects: readonly GitObject[]): string =>
  canonicalJson(
    objects.map((it) => {
      const gate = it.kind === "RolloutPolicy" ? gateOf(it.spec) : undefined;
      if (gate === undefined) return it.spec;
      const { expected = [], ...dataFlow } = gate;
      return [{ ...it.spec, dataFlow }, expected.filter(({ forecast }) => forecast === undefined)];
    }),
  );

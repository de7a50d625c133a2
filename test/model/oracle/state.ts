/** What a host runs, and the parts in which two such states differ. */
import { configText, isSameConfig, type Config, type Fleet } from "../support/repository.ts";

export type State = { version: string; config: Config | null };
/** A version, or settings with their values. */
export type Part = { version: string } | Partial<Config>;

export const stateOf = ({ version, batch, sampling }: Fleet): State => ({ version, config: { batch, sampling } });
export const isSameState = (a: State, b: State): boolean => a.version === b.version && isSameConfig(a.config, b.config);
export const stateText = ({ version, config }: Partial<State>): string =>
  [version ?? [], config === undefined ? [] : configText(config)].flat().join(", ");

export function carries(state: Partial<State>, part: Part): boolean {
  const values: Record<string, unknown> = { version: state.version, ...state.config };
  return Object.entries(part).every(([key, value]) => values[key] === value);
}

/** The version and the settings that `to` changes. A first configuration is not a change. */
export function partsOf(to: State, from: State): Part[] {
  const settings = Object.entries(to.config ?? {}).filter(([key, value]) => !carries(from, { [key]: value }));
  return [
    ...(to.version === from.version ? [] : [{ version: to.version }]),
    ...(settings.length > 0 && from.config !== null ? [Object.fromEntries(settings)] : []),
  ];
}

export const singleValues = (part: Part): Part[] => Object.entries(part).map(([key, value]) => ({ [key]: value }));

/** The parts of `sent` that differ from `state`. */
export function differenceOf({ version, config }: Partial<State>, state: State): Partial<State> {
  return {
    ...(version !== undefined && version !== state.version && { version }),
    ...(config !== undefined && !isSameConfig(config, state.config) && { config }),
  };
}

export const isPartOf = (sent: Partial<State>, state: State): boolean =>
  Object.keys(differenceOf(sent, state)).length === 0;

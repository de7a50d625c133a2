/** What came of the controls that were sent from this tab: one line each, kept beside the control until the tab ends. */
import { createStore, useStore } from "../app/store.ts";
import type { ControlName } from "./api-types.ts";

const lines = createStore<ReadonlyMap<string, string>>(new Map());
const keyOf = (fleet: string, n: number, name: ControlName): string => `${fleet}/${n}/${name}`;

export const noteSent = (fleet: string, n: number, name: ControlName, text: string): void =>
  lines.set(new Map(lines.get()).set(keyOf(fleet, n, name), text));
export const useSent = (fleet: string, n: number, name: ControlName): string | undefined =>
  useStore(lines).get(keyOf(fleet, n, name));

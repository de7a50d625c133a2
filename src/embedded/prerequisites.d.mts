import type { PinnedProgram } from "./temporal-pins.mjs";

export function findMissing(program: string, args: readonly string[], env?: NodeJS.ProcessEnv): Promise<string[]>;
export function temporalAdvice(pins: readonly PinnedProgram[], env: NodeJS.ProcessEnv): string;

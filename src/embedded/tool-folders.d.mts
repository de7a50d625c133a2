export function cacheFolder(env?: NodeJS.ProcessEnv): string;
export function condaLink(name: string, version: string, env: NodeJS.ProcessEnv): string;
export function findOnPath(program: string, env: NodeJS.ProcessEnv): string[];

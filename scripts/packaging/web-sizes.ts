/**
 * Download sizes and budgets per page, in gzipped bytes. On-call users may open the UI over a poor mobile connection.
 */

/** One entry of Vite's manifest. */
export type Chunk = {
  file: string;
  src?: string;
  isEntry?: boolean;
  isDynamicEntry?: boolean;
  imports?: string[];
  css?: string[];
  assets?: string[];
};
export type PageSize = { name: string; js: number; css: number; first: boolean };

/**
 * Budgets for the overview's JavaScript, any other page's JavaScript, and a page's CSS. Each includes the app shell.
 */
export const BUDGET_BYTES = { first: 200_000, page: 250_000, css: 20_000 } as const;
/** The landing page, which has the stricter `first` budget. */
const FIRST = /\/overview-page\.tsx$/;

/** The total size of each page: its own chunk, the entry chunk, their imports and their styles. */
export function pagesOf(manifest: Record<string, Chunk>, sizeOf: (file: string) => number): PageSize[] {
  const entries = Object.entries(manifest).filter(([, { isEntry }]) => isEntry === true);
  const pages = Object.entries(manifest).filter(([, { isDynamicEntry }]) => isDynamicEntry === true);
  return pages.map(([key, { src }]) => {
    const files = loadedBy(manifest, [...entries.map(([entry]) => entry), key]);
    const total = (ending: string): number =>
      files.filter((file) => file.endsWith(ending)).reduce((sum, file) => sum + sizeOf(file), 0);
    return { name: src ?? key, js: total(".js"), css: total(".css"), first: FIRST.test(src ?? key) };
  });
}

function loadedBy(manifest: Record<string, Chunk>, keys: string[]): string[] {
  const seen = new Set<string>();
  const files = new Set<string>();
  for (const rest = [...keys]; rest.length > 0;) {
    const key = rest.pop() as string;
    const chunk = manifest[key];
    if (chunk === undefined || seen.has(key)) continue;
    seen.add(key);
    for (const file of [chunk.file, ...(chunk.css ?? [])]) files.add(file);
    rest.push(...(chunk.imports ?? []));
  }
  return Array.from(files);
}

/**
 * One message per exceeded budget. A missing overview page is reported too, so that the check cannot pass vacuously.
 */
export function checkSizes(pages: readonly PageSize[]): string[] {
  const none = pages.some(({ first }) => first)
    ? []
    : ["the build has no overview page: its budget could not be checked"];
  return [
    ...none,
    ...pages.flatMap(({ name, js, css, first }) => {
      const allowed = first ? BUDGET_BYTES.first : BUDGET_BYTES.page;
      return [
        ...(js > allowed ? [`${name} loads ${js} bytes of JavaScript, ${allowed} are allowed`] : []),
        ...(css > BUDGET_BYTES.css ? [`${name} loads ${css} bytes of CSS, ${BUDGET_BYTES.css} are allowed`] : []),
      ];
    }),
  ];
}

/** The names of the components that count by service, which the server adds to a configuration. */

export const COUNTING_NAME = "myriarch-counts";
export const countingId = (type: string, at?: number): string =>
  `${type}/${COUNTING_NAME}${at === undefined ? "" : `-${at}`}`;

const NAMED = new RegExp(String.raw`^\w+/${COUNTING_NAME}`);

/** For the ID of a component or a pipeline. In a configuration that does not count, such an ID is the user's own. */
export const hasCountingName = (id: unknown): boolean => typeof id === "string" && NAMED.test(id);

/** Saves parsing the text of a configuration that cannot count. */
export const mayCount = (text: string): boolean => text.includes(countingId("count", 0));

/** The codes of a plan's effects that are about the counting, and not about the data. */
export const COUNTING_EFFECTS = { added: "services_counted", missing: "services_not_counted" } as const;
export const isAboutCounting = ({ code }: { code: string }): boolean =>
  code === COUNTING_EFFECTS.added || code === COUNTING_EFFECTS.missing;

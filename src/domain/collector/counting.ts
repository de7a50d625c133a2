/** Tells the components that count by service, which the server adds to a configuration, from the user's own. */

export const COUNTING_NAME = "myriarch-counts";

/** For the ID of a component or a pipeline, or a text that may contain one. */
export const isCounting = (id: unknown): boolean => typeof id === "string" && id.includes(`/${COUNTING_NAME}`);

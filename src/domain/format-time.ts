/** `2026-11-29T02:14:07.123Z` → `2026-11-29 02:14:07 UTC`. It needs no date library, so the updater can use it. */
export const formatTime = (iso: string): string => iso.replace("T", " ").replace(/(?:\.\d+)?Z$/, " UTC");

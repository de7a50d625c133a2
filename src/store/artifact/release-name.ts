/** Identifies a collector release. */

export type ReleaseName = { distribution: string; version: string };

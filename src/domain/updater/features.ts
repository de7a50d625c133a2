/** `features` is the comma-separated list that an updater reports in an attribute. Version 0.1.0 does not report it. */
export const hasFeature = (features: unknown, feature: string): boolean =>
  typeof features === "string" && features.split(",").some((name) => name.trim() === feature);

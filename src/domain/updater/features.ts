/** `features`: the value of an updater's attribute. Updaters of 0.1.0 send none. */
export const hasFeature = (features: unknown, feature: string): boolean =>
  typeof features === "string" && features.split(",").some((name) => name.trim() === feature);

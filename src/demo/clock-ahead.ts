/**
 * Preloaded into a program of the tour (`node --import`) to move its clock forward into a maintenance window. Only the
 * current time changes; timers run normally.
 */
const aheadMs = Number(process.env["MYRIARCH_CLOCK_AHEAD_MS"]);
const present = Date.now.bind(Date);
const moved = (): number => present() + aheadMs;

globalThis.Date = new Proxy(Date, {
  construct: (target, given: unknown[], asked) =>
    Reflect.construct(target, given.length === 0 ? [moved()] : given, asked) as object,
  get: (target, key, receiver): unknown => (key === "now" ? moved : Reflect.get(target, key, receiver)),
});

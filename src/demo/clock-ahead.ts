/**
 * Loaded before a program of the tour (`node --import`): its clock is put forward, so that a maintenance window opens now that
 * nobody wants to wait for. Only what asks for the present moment is changed; timers run as ever.
 */
const aheadMs = Number(process.env["MYRIARCH_CLOCK_AHEAD_MS"]);
const present = Date.now.bind(Date);
const moved = (): number => present() + aheadMs;

globalThis.Date = new Proxy(Date, {
  construct: (target, given: unknown[], asked) =>
    Reflect.construct(target, given.length === 0 ? [moved()] : given, asked) as object,
  get: (target, key, receiver): unknown => (key === "now" ? moved : Reflect.get(target, key, receiver)),
});

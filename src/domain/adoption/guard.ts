/** The drop-in that keeps an adopted service from starting while the supervisor can run its collector. */

export type GuardFacts = {
  /** The path of the managed collector. */
  collector: string;
  /** The path of the supervisor's binary, if it is installed. */
  supervisor: string | undefined;
  /** The service's own unit file and drop-ins. */
  unitText: string;
};

export function guardText(facts: GuardFacts): string {
  const conditions = conditionsOf(facts).map((it) => `ConditionPathExists=${it.replaceAll("%", "%%")}\n`);
  return `# Written by "myriarch-updater enroll --adopt": opampsupervisor.service runs this collector now.
# To use this service again, run "myriarch-updater unenroll". If that program is gone, remove the
# package opampsupervisor and start this service. You can then delete this file.
[Unit]
${conditions.join("")}`;
}

function conditionsOf({ collector, supervisor, unitText }: GuardFacts): string[] {
  if (supervisor === undefined) return [`!${collector}`];
  // systemd ORs all "|" conditions. If the service has its own, they could override ours and start a second collector.
  if (/^\s*Condition\w+\s*=\s*\|/m.test(unitText)) return [`!${supervisor}`];
  return [`|!${collector}`, `|!${supervisor}`];
}

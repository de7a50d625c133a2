import { expect, it } from "vitest";
import { guardText } from "./guard.ts";

it.each([
  ["/bin/s", "ConditionPathExists=/a\n#ConditionHost=|a", ["|!/100%%/c", "|!/bin/s"]],
  ["/bin/s", "[Unit]\n ConditionHost = |a", ["!/bin/s"]],
  [undefined, "", ["!/100%%/c"]],
])(
  "the guard has the right start conditions for the supervisor path %s and the unit text %j",
  (supervisor, unitText, conditions) => {
    const text = guardText({ collector: "/100%/c", supervisor, unitText });
    expect(text.match(/(?<=^ConditionPathExists=).*/gm)).toEqual(conditions);
  },
);

import { expect, test } from "vitest";
import { addressFilterProblem } from "./address-filter.ts";

const ANY = "0.0.0.0/0 ::/0";

test.each([
  ["", "", undefined],
  ["10.0.0.0/8 ::/0", "", undefined],
  [ANY, "127.0.0.0/8 ::1/128 192.0.2.0/24", undefined],
  [ANY, "192.0.2.0/24", "localhost"],
  [ANY, "127.0.0.0/8 ::1/128", "192.0.2.7"],
])("a unit that denies %j and allows %j must also allow %s", async (deny, allow, missing) => {
  const property = (name: string): string => (name === "IPAddressDeny" ? deny : allow);
  const problem = await addressFilterProblem(property, "https://192.0.2.7:4320");
  expect(problem?.split("IPAddressAllow=")[1]).toBe(missing);
});

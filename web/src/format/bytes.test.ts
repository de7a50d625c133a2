import { expect, it } from "vitest";
import { bytes } from "./bytes.ts";

it.each([
  [0, "0 B"],
  [1_023, "1023 B"],
  [1_536, "1.5 KiB"],
  [61 * 1_024 ** 2, "61 MiB"],
  [-3 * 1_024 ** 3, "-3.0 GiB"],
  [5_000 * 1_024 ** 4, "5000 TiB"],
])("formats %d bytes as %s", (count, text) => expect(bytes(count)).toBe(text));

import { expect, it } from "vitest";
import { pathOfHashLink } from "./hash-links.ts";

it.each([
  ["/#/rollouts/edge/3?phase=failed", "/rollouts/edge/3?phase=failed"],
  ["/#main", null],
  ["/fleets#/rollouts", null],
  ["/#//other.example", null],
  ["/#/\\other.example", null],
])("the link %s maps to the router path %s", (link, path) =>
  expect(pathOfHashLink(new URL(link, "https://myriarch.example"))).toBe(path),
);

/** The only tests that may be skipped under `CI=true`. Any other skipped test fails the run. */
import type { AllowedSkip } from "../scripts/testing/counts.ts";
import { suitesLeftOut } from "../scripts/testing/outside-data.ts";
import { ROOT_FILES } from "../scripts/tiers.ts";

export const ALLOWED_SKIPS: readonly AllowedSkip[] = [
  ...suitesLeftOut(),
  ...(process.getuid?.() === 0 ? [] : ROOT_FILES).map((file) => ({
    file,
    title: /./,
    reason: "The tier unit-root runs it as root, and may skip nothing.",
  })),
  {
    file: "test/e2e/debian-packages.test.ts",
    title: /^Debian packages.* unpacked, /,
    reason: "It replaces the tests of installed packages on machines that cannot run those.",
  },
];

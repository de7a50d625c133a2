/** A rollback preview with a newer rollout, and with a host that cannot return. */
import type { Schemas } from "../../../src/client/client.ts";

const group = { offline: 0, fromVersion: "0.162.0", restoresConfig: true, isUncertain: false };

export const PREVIEW: Schemas["RollbackPreview"] = {
  rollout: "demo/1",
  allowed: true,
  reason: null,
  commit: "4be1c0de".repeat(5),
  undoes: ["demo/2"],
  returning: 24,
  cannotReturn: 1,
  groups: [
    {
      ...group,
      count: 1,
      hostNames: ["new-1"],
      toVersion: "0.162.0",
      obstacle: "downgrade_refused",
      message: "1 host will keep 0.162.0, with the previous configuration.",
    },
    {
      ...group,
      count: 24,
      hostNames: Array.from({ length: 10 }, (_, i) => `edge-${i}`),
      toVersion: "0.161.0",
      obstacle: null,
      message: "24 hosts will return from 0.162.0 to 0.161.0, with the previous configuration.",
    },
  ],
};

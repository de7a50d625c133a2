/** `myrctl approve`: says whether the updated hosts deliver data and match the forecast, and approves the wave. */
import { answered } from "../../../client/client.ts";
import type { Context } from "../../command.ts";
import { plain } from "../../output/print.ts";
import { rolloutPath } from "../../rollout-name.ts";
import { sendControl, type ControlOptions } from "./send-control.ts";

export async function approve(context: Context, name: string, options: ControlOptions): Promise<void> {
  const path = rolloutPath(name);
  const api = await context.api();
  // If this fails, the control fails too, and with the better message.
  const rollout = await answered(api.GET("/api/v1/rollouts/{fleet}/{n}", { params: { path } })).catch(() => undefined);
  const say = (line: string): void => context.io[context.format() === "table" ? "out" : "err"](plain(line));
  const delivery = rollout?.delivery;
  if (delivery?.verdict === "losing")
    context.io.err(`Warning: ${plain(delivery.message)}. To stop the rollout, run: myrctl pause ${name}`);
  else if (delivery !== undefined) say(`Delivery: ${delivery.message}`);
  for (const { message } of rollout?.forecasts ?? []) say(`Effect on ${message}`);
  await sendControl(context, "approve", name, options);
}

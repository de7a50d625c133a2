/** Whether the page is live, and of when it is, if not. First of all things on each page. */
import { toServer, useNow, useZone } from "./clock.ts";
import { connectNow, live } from "../api/live.ts";
import { useStore } from "./store.ts";
import { clock, span } from "../format/time.ts";
import css from "./frame.module.css";

export function LiveState() {
  const state = useStore(live);
  const now = useNow();
  const zone = useZone();
  if (state.is === "connecting")
    return (
      <p className={css.live} data-tone="idle">
        ○ Connecting…
      </p>
    );
  if (state.is === "live")
    return (
      <p className={css.live} data-tone="ok" data-testid="live">
        ● Live {clock(now, zone)}
      </p>
    );
  const left = state.retryAt - Date.now();
  const shown =
    state.heardAt === 0
      ? ""
      : `Showing ${clock(toServer(state.heardAt), zone)} (${span(Date.now() - state.heardAt)} ago). `;
  return (
    <p className={css.live} data-tone="wait" data-testid="not-live">
      ○ Not live. {shown}
      {left > 0 ? `Trying again in ${span(left)}. ` : "Trying again. "}
      <button type="button" className="quiet" onClick={connectNow}>
        Now
      </button>
    </p>
  );
}

/** Timestamps that stay current. `datetime` and the tooltip contain the exact time in UTC. */
import { useNow, useZone } from "../app/clock.ts";
import { absolute, since, until } from "../format/time.ts";

type Props = { at: string; seconds?: boolean };

/** A time with its age, such as `02:08 (6 min ago)`. */
export function Since({ at, seconds = false }: Props) {
  const text = since(Date.parse(at), useNow(), useZone(), seconds);
  return (
    <time dateTime={at} title={at}>
      {text}
    </time>
  );
}

/** A time with a countdown, such as `02:40 (in 26 min)`. A time that has passed is marked `(due)`. */
export function Until({ at }: Props) {
  const text = until(Date.parse(at), useNow(), useZone());
  return (
    <time dateTime={at} title={at}>
      {text}
    </time>
  );
}

/** `02:08:01`, with the date when it is not today. */
export function At({ at, seconds = true }: Props) {
  const text = absolute(Date.parse(at), useNow(), useZone(), seconds);
  return (
    <time dateTime={at} title={at}>
      {text}
    </time>
  );
}

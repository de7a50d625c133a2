/** Shapes of traffic. Rates are items per second. */
import type { Pattern } from "./scenario.ts";

export const even =
  (rate: number): Pattern =>
  (random) =>
  () =>
    Math.floor(rate * (0.9 + 0.2 * random()) + random());

/** Ten times the rate for 30 seconds, five minutes before the change. */
export const oneBurst =
  (rate: number): Pattern =>
  (random) =>
  (second) =>
    even(second >= -300 && second < -270 ? rate * 10 : rate)(random)(second);

/** Bursts of 5 to 20 seconds and of varying height, 20 to 100 seconds apart. */
export const bursty =
  (quietRate: number, burstRate: number): Pattern =>
  (random) => {
    let [isBurst, secondsLeft, rate] = [false, 0, 0];
    return (second) => {
      if (--secondsLeft <= 0) {
        isBurst = !isBurst;
        secondsLeft = isBurst ? 5 + 15 * random() : 20 + 80 * random();
        rate = isBurst ? burstRate * (0.5 + random()) : quietRate;
      }
      return even(rate)(random)(second);
    };
  };

/** One to five items at random moments. */
export const sparse =
  (meanGapSeconds: number): Pattern =>
  (random) =>
  () =>
    random() < 1 / meanGapSeconds ? 1 + Math.floor(5 * random()) : 0;

export const periodic =
  (items: number, everySeconds: number): Pattern =>
  (random) => {
    const offset = Math.floor(random() * everySeconds);
    return (second) => ((second + offset) % everySeconds === 0 ? items : 0);
  };

/** A service that sends only between these times, in milliseconds from the change. */
export const during =
  (pattern: Pattern, fromMs: number, toMs = Infinity): Pattern =>
  (random) => {
    const countAt = pattern(random);
    return (second) => (second * 1_000 >= fromMs && second * 1_000 < toMs ? countAt(second) : 0);
  };

/** A rate that drifts over minutes, mostly between two thirds and one and a half times its usual level. */
export const drifting =
  (rate: number): Pattern =>
  (random) => {
    let level = 0.6 * (random() - 0.5);
    return (second) => {
      level = 0.997 * level + 0.06 * (random() - 0.5);
      return even(rate * Math.exp(level))(random)(second);
    };
  };

/** Collects the items and sends them at intervals, as an SDK does. */
export const buffered =
  (pattern: Pattern, everySeconds: number): Pattern =>
  (random) => {
    const countAt = pattern(random);
    let waiting = 0;
    return (second) => {
      const count = waiting + countAt(second);
      waiting = second % everySeconds === 0 ? 0 : count;
      return count - waiting;
    };
  };

import { expect, test } from "vitest";
import { whyNoAnswer } from "./no-answer.ts";

/** Builds an error as `fetch` throws it, with the real reason in `cause`. */
const failed = (code: string, message = code): TypeError =>
  new TypeError("fetch failed", { cause: Object.assign(new Error(message), { code }) });
const why = (error: unknown, url = "https://fleet.example.com/api") => whyNoAnswer(error, new URL(url), 30_000);

test.each([
  ["ECONNREFUSED", "connection refused"],
  ["ENOTFOUND", "cannot resolve fleet.example.com"],
  ["EHOSTUNREACH", "unreachable"],
  ["SELF_SIGNED_CERT_IN_CHAIN", "--ca-file"],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", "is not trusted"],
  ["CERT_HAS_EXPIRED", "has expired"],
  ["ERR_TLS_CERT_ALTNAME_INVALID", "another host name"],
  ["ERR_SSL_WRONG_VERSION_NUMBER", "http://"],
])("%s means that the request reached no server, and the message gives advice", (code, says) => {
  const { text, isUnseen, isLate } = why(failed(code));
  expect(text).toContain(says);
  expect([isUnseen, isLate]).toEqual([true, false]);
});

test.each(["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"])(
  "%s means that the request may have reached the server",
  (code) => {
    expect(why(failed(code, "other side closed"))).toEqual({
      text: expect.stringMatching(/https:\/\/fleet\.example\.com.*other side closed/) as string,
      isUnseen: false,
      isLate: false,
    });
  },
);

test("an AggregateError for several addresses is classified by its first error", () => {
  const all = new AggregateError([Object.assign(new Error("connect"), { code: "ECONNREFUSED" })]);
  expect(why(new TypeError("fetch failed", { cause: all })).isUnseen).toBe(true);
});

test("a timeout is not treated as a refused connection", () => {
  const late = why(new DOMException("late", "TimeoutError"));
  expect(late).toMatchObject({ isUnseen: false, isLate: true });
  expect(late.text).toMatchInlineSnapshot(
    `"https://fleet.example.com did not respond within 30 s. The request may have taken effect."`,
  );
});

import { expect, test } from "vitest";
import { withDatabaseTls } from "./plaintext.ts";

const TLS = "sslmode=verify-full";
test.each([
  ["postgres://u:p@db.example.com/x", {}, `?${TLS}`],
  ["postgres://u:p@10.0.0.5:5432/x?options=a", {}, `&${TLS}`],
  ["postgres://127.0.0.1.example.com/x", {}, `?${TLS}`],
  ["postgres://localhost/x?host=db", {}, `&${TLS}`],
  ["postgres://u:p@/x", { PGHOST: "db" }, `?${TLS}`],
  ["postgres://db/x?sslmode=", { PGSSLMODE: "allow" }, `&${TLS}`],
  ["postgres://db/x?sslmode=disable", {}, ""],
  ["postgres://db/x?uselibpqcompat=true&sslmode=verify-ca&sslrootcert=/ca", {}, ""],
  ["postgres://db/x", { PGSSLMODE: "disable" }, ""],
  ["postgres://DB.Trusted/x", {}, ""],
  ["postgres://u:p@127.0.0.2:5432/x", {}, ""],
  ["postgres://[::1]/x", {}, ""],
  ["postgres://u:p@/x", {}, ""],
  ["postgres://u:p@/x?host=/run/postgresql", {}, ""],
  ["postgres://%2Frun%2Fpostgresql/x", {}, ""],
])("the database URL %s in the environment %j gains %j", (url, env, added) => {
  expect(withDatabaseTls(url, ["*.trusted"], env)).toBe(url + added);
});

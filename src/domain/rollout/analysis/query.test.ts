import { expect, test } from "vitest";
import { queryProblem, renderQuery, type Values } from "./query.ts";

const values: Values = {
  fleet: ["edge"],
  wave: [`it's "new"`],
  version: ["0.161.0"],
  hosts: ["a.example", "", "b", "b"],
  uids: ["1", "2"],
};

test.each([
  ['up{fleet="{{ fleet }}", v!="v{{version}}"}', 'up{fleet="edge", v!="v0.161.0"}'],
  ['up{h=~"{{ hosts }}:\\\\d+"}', 'up{h=~"(?:a\\\\.example|b):\\\\d+"}'],
  ["up{id !~ # {{ not read }}\n '{{ uids }}'}", "up{id !~ # {{ not read }}\n '(?:1|2)'}"],
  ['up{v=~"{{ version }}"}', 'up{v=~"(?:0\\\\.161\\\\.0)"}'],
  [`up{a="{{ wave }}", b='{{ wave }}'}`, `up{a="it's \\"new\\"", b='it\\'s "new"'}`],
  ['count({job=~"a{2}#"}) >= bool 1', 'count({job=~"a{2}#"}) >= bool 1'],
])("the query %s is rendered with its variables escaped", (template, query) => {
  expect(renderQuery(template, values)).toEqual({ query });
});

test.each([
  "up{{{ hosts }}}",
  "up > {{ version }}",
  "up{h=~`{{ hosts }}`}",
  'up{h="{{ hosts }}"}',
  'up{h=~"{{ host }}"}',
  'up{h=~"{{ hosts | upcase }}"}',
  'up{h=~"\\{{ hosts }}"}',
  'up{h=~"{{ hosts }}}',
  'label_replace(up, "a", "b", "h", "{{ fleet }}")',
  'up == "{{ fleet }}"',
  'up{"{{ fleet }}"="a"}',
])("the unsafe or malformed query %s is refused", (template) => {
  expect(queryProblem(template)).toEqual(expect.any(String));
  expect(renderQuery(template, values)).toHaveProperty("problem");
});

test.each<[string, Partial<Values>]>([
  ["no host has a name", { hosts: [""] }],
  ["= meets several versions", { version: ["0.160.0", "0.161.0"] }],
  ["the query exceeds its limit", { hosts: Array.from({ length: 10_000 }, (_, i) => String(i).padEnd(110, "x")) }],
])("no query is rendered when %s", (_name, change) => {
  expect(renderQuery('up{h=~"{{ hosts }}", v="{{ version }}"}', { ...values, ...change })).toHaveProperty("problem");
});

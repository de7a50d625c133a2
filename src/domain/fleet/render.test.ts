import { createHash } from "node:crypto";
import fc from "fast-check";
import { load } from "js-yaml";
import { describe, expect, test } from "vitest";
import { SPECS, type GitObject, type Kind, type ObjectOf } from "../gitops/kinds.ts";
import { encodeKey, type Plain, type PlainMap } from "../gitops/parse/plain-json.ts";
import { shareBlueprints, type Objects } from "../gitops/snapshot.ts";
import { readYaml } from "../gitops/parse/yaml-source.ts";
import type { FleetAgent } from "./agent.ts";
import { identifier } from "./assign.ts";
import { emitYaml } from "./emit-yaml.ts";
import { renderConfig, renderText, type Rendered } from "./render.ts";

const dataIn = (text: string): Plain => readYaml(new TextEncoder().encode(text)).documents[0]?.data ?? null;
const object = <K extends Kind>(kind: K, name: string, spec: Plain): ObjectOf<K> =>
  ({
    kind,
    name,
    metadata: { name, labels: { team: "edge" } },
    spec: SPECS[kind].parse(spec),
    source: { file: `${name}.yaml`, line: 1 },
  }) as unknown as ObjectOf<K>;
const blueprint = (name: string, spec: string): GitObject => object("Blueprint", name, dataIn(spec));
const fleetOf = (parameters: Plain = {}, of = "b") => object("Fleet", "f", { selector: {}, blueprint: of, parameters });
const inventory = (entries: string): GitObject => object("Inventory", "i", dataIn(`{entries: ${entries}}`));
const agent = (hostName: string, attributes: Record<string, unknown> = {}): FleetAgent => ({
  uid: hostName,
  hostName,
  os: "linux",
  arch: "amd64",
  serviceName: "otelcol-contrib",
  version: "0.160.0",
  credential: "token:1",
  credentialLabels: {},
  attributes,
});
const sha256 = (bytes: Uint8Array): Uint8Array => createHash("sha256").update(bytes).digest();

const PIPELINE = "service: {pipelines: {logs: {receivers: [nop], exporters: [nop]}}}";
const NOP = `receivers: {nop: }, exporters: {nop: }, ${PIPELINE}`;
type Situation = { parameters?: Plain; who?: FleetAgent; more?: GitObject[]; of?: string };
function render(blueprints: GitObject[], { parameters, who = agent("u"), more = [], of }: Situation = {}): Rendered {
  return renderConfig({ objects: [...blueprints, ...more] }, fleetOf(parameters, of), who, "0.162.0", sha256);
}
const textOf = (rendered: Rendered): string =>
  rendered.ok ? new TextDecoder().decode(rendered.bytes) : `${rendered.code}: ${rendered.message}`;
const dataOf = (rendered: Rendered): PlainMap => dataIn(textOf(rendered)) as PlainMap;
/** Renders a blueprint with this spec, and returns the `extra` key of the result. */
const extra = (spec: string, situation?: Situation): Plain =>
  dataOf(render([blueprint("b", spec)], situation))["extra"] ?? null;

describe("every string survives rendering", () => {
  // Random characters almost never spell a number, a date or a keyword, so strings are also built from their parts.
  const PARTS = [
    ...Array.from("eExXoObTZ019_+-.:/ ~=#&*!|>'\"%@`?,[]{}\\\n\r\t\u0085\u00a0\u2028\ufeff"),
    ..."y N on Off true null inf NaN << --- ... 2026-01-02 __proto__ {{ }} {% ${env:A}".split(" "),
  ];
  const anyText = fc.oneof(
    fc.string({ unit: fc.constantFrom(...PARTS), maxLength: 5 }),
    fc.string({ unit: "binary" }).filter((text) => !text.includes("\0")),
  );
  const wordsOf = (length: number): string[] =>
    length === 0 ? [""] : ["", ...wordsOf(length - 1).flatMap((word) => Array.from("eEx01_.-+", (it) => it + word))];

  test("as a host name, an attribute, a parameter and a key, for another parser too", () => {
    const values = ["{{ agent.hostName }}", "{{ agent.attributes.a }}", "{{ parameters.p }}"];
    const property = fc.property(anyText, (text) => {
      const config = { ...(dataIn(`{${NOP}}`) as PlainMap), extra: { [encodeKey(text)]: values } };
      const spec = object("Blueprint", "b", { parameters: { p: { type: "string" } }, config });
      const rendered = render([spec], { who: agent(text, { a: text }), parameters: { p: text } });
      expect(rendered).toMatchObject({ ok: true });
      const read = load(textOf(rendered)) as { extra: object };
      expect(Object.entries(read.extra)).toEqual([[text, [text, text, text]]]);
    });
    fc.assert(property, { numRuns: 500, examples: [["e-1"], ["E-07"], ["<<"], ["__proto__"], [""]] });
  });

  test("including every number-like string of up to four characters", () => {
    const words = wordsOf(4);
    expect(load(emitYaml({ words }) ?? "refused")).toEqual({ words });
  });

  test("with the quotes of earlier releases, because other bytes would restart collectors", () => {
    const plain = ["e", "e-", "e-1a", "e--1", "e-1.5", "e_1", "e.1", "web-1", "otlp/2"];
    expect(emitYaml({ a: [...plain, "e1"] })).toBe(`a:\n${[...plain, '"e1"'].map((it) => `  - ${it}\n`).join("")}`);
  });
});

describe("a chain of blueprints", () => {
  const links = (count: number): GitObject[] =>
    Array.from({ length: count }, (_, k) =>
      blueprint(
        k === count - 1 ? "b" : `b${k}`,
        k === 0
          ? `{config: {${NOP}, extra: {level: 0, l0: 0, list: [0]}}}`
          : `{extends: b${k - 1}, config: {extra: {level: ${k}, l${k}: ${k}, list: [${k}]}}}`,
      ),
    );

  test("with eight levels merges each blueprint over its ancestors", () => {
    expect(dataOf(render(links(8)))["extra"]).toEqual({
      level: 7,
      list: [7],
      ...Object.fromEntries(Array.from({ length: 8 }, (_, k) => [`l${k}`, k])),
    });
  });
  test("is refused if it has nine levels, a cycle or a missing parent", () => {
    const circle = [blueprint("b", "{extends: c}"), blueprint("c", "{extends: b}")];
    for (const blueprints of [links(9), circle, [blueprint("b", "{extends: gone}")], []]) {
      expect(render(blueprints)).toMatchObject({ ok: false, code: "unknown_reference" });
    }
  });

  test("merges all configurations and then all fragments, each from the root down", () => {
    const layer = (name: string, parent: string, more: string) =>
      blueprint(
        name,
        `{${parent}config: {${more}extra: {from: ${name}-config, ${name}: c}},
        fragments: [{name: x, config: {extra: {from: ${name}-1, last: ${name}-1}}}, {name: y, config: {extra: {from: ${name}-2}}}]}`,
      );
    const chain = [layer("a", "", `${NOP}, `), layer("m", "extends: a, ", ""), layer("b", "extends: m, ", "")];
    expect(dataOf(render(chain))["extra"]).toEqual({ a: "c", m: "c", b: "c", from: "b-2", last: "b-1" });
  });
});

describe("merging", () => {
  const merged = (base: string, over: string, as: "heir" | "fragment"): PlainMap => {
    const rest =
      as === "heir" ? `{extends: base, config: ${over}}` : `{extends: base, fragments: [{name: x, config: ${over}}]}`;
    return dataOf(render([blueprint("base", `{config: ${base}}`), blueprint("b", rest)]));
  };

  test.each(["heir", "fragment"] as const)(
    "a layer of kind %s merges maps deeply, removes null keys and replaces ordinary lists",
    (as) => {
      const base = `{${NOP}, extra: {map: {a: {b: 1, c: 2}, gone: {x: 1}}, list: [1, 2, 3], text: old, type: {a: 1}, back: [1]}}`;
      const over = `{extra: {map: {a: {c: 3, d: null}, gone: null, new: null}, list: [9], text: {now: a map}, type: 1, back: {}}}`;
      expect(merged(base, over, as)["extra"]).toEqual({
        map: { a: { b: 1, c: 3, d: null }, new: null },
        list: [9],
        text: { now: "a map" },
        type: 1,
        back: {},
      });
    },
  );

  const BASE = `{receivers: {nop: , r: }, processors: {p: , q: }, exporters: {nop: , e: }, extensions: {x: , y: },
    service: {extensions: [x], telemetry: {logs: {output_paths: [a]}}, pipelines: {logs: {receivers: [nop], processors: [p], exporters: [nop]}}}}`;
  const OVER = `{service: {extensions: [y, x], telemetry: {logs: {output_paths: [b]}},
    pipelines: {logs: {receivers: [r, nop], processors: [q, p, q], exporters: [e]}, traces: {receivers: [nop], exporters: [nop]}}}}`;
  const TRACES = { receivers: ["nop"], exporters: ["nop"] };

  test("a fragment appends to the component lists, without duplicates, and replaces every other list", () => {
    expect(merged(BASE, OVER, "fragment")["service"]).toEqual({
      extensions: ["x", "y"],
      telemetry: { logs: { output_paths: ["b"] } },
      pipelines: { logs: { receivers: ["nop", "r"], processors: ["p", "q"], exporters: ["nop", "e"] }, traces: TRACES },
    });
  });

  test("a child blueprint's configuration replaces the component lists", () => {
    expect(merged(BASE, OVER.replace("[q, p, q]", "[q]"), "heir")["service"]).toEqual({
      extensions: ["y", "x"],
      telemetry: { logs: { output_paths: ["b"] } },
      pipelines: { logs: { receivers: ["r", "nop"], processors: ["q"], exporters: ["e"] }, traces: TRACES },
    });
  });

  test("a fragment appends to a list that a template makes, and a null takes a list away again", () => {
    const base = BASE.replace("receivers: [nop]", 'receivers: "{{ parameters.in }}"');
    const spec = `{parameters: {in: {type: list, default: [nop]}}, config: ${base}, fragments: [
      {name: a, config: {service: {pipelines: {logs: {receivers: [r], processors: null}}}}},
      {name: b, config: {service: {pipelines: {logs: {receivers: "{{ parameters.in }}", processors: [q]}}}}}]}`;
    expect(dataOf(render([blueprint("b", spec)]))["service"]).toMatchObject({
      pipelines: { logs: { receivers: ["nop", "r"], processors: ["q"], exporters: ["nop"] } },
    });
  });

  test("a fragment with a false condition changes nothing, and one that cannot be evaluated is refused", () => {
    const spec = (when: string) =>
      blueprint("b", `{config: {${NOP}, extra: 1}, fragments: [{name: a, when: '${when}', config: {extra: 2}}]}`);
    expect(dataOf(render([spec('agent.os == "plan9"')]))["extra"]).toBe(1);
    expect(dataOf(render([spec(".agent.attributes.absent")]))["extra"]).toBe(1);
    expect(dataOf(render([spec('fleet.labels.team == "edge"')]))["extra"]).toBe(2);
    expect(render([spec("agent.os | nope")])).toMatchObject({ ok: false, code: "template_error" });
  });
});

describe("parameters", () => {
  const spec = (declared: string, value = "{{ parameters.p }}"): string =>
    `{parameters: {p: ${declared}}, config: {${NOP}, extra: "${value}"}}`;

  test("from the inventory override the fleet's, which override defaults, and null overrides nothing", () => {
    const heir = [
      blueprint("a", spec("{type: integer, default: 1}")),
      blueprint("b", "{extends: a, parameters: {p: {type: integer, default: 2}}}"),
    ];
    const value = (parameters: Plain, entry: string): Plain =>
      dataOf(render(heir, { parameters, more: [inventory(`[{host: U, parameters: ${entry}}]`)] }))["extra"] ?? null;
    expect([value({}, "{}"), value({ p: 3 }, "{}"), value({ p: 3 }, "{p: 4}")]).toEqual([2, 3, 4]);
    expect([value({ p: null }, "{}"), value({ p: 3 }, "{p: null}")]).toEqual([2, 3]);
  });

  const kept: [string, Plain][] = [
    ["string", "12:30"],
    ["integer", 3],
    ["number", 1.5],
    ["boolean", false],
    ["list", [1, "1", null, { a: [] }]],
    ["map", { "=22": "ssh", "22": "text", "==": 1, a: { b: null } }],
  ];
  test.each(kept)("a %s keeps its type and its keys", (type, value) => {
    expect(extra(spec(`{type: ${type}}`), { parameters: { p: value } })).toEqual(value);
  });

  const wrong: [string, Plain][] = [
    ["{type: integer}", 1.5],
    ["{type: integer}", "1"],
    ["{type: string}", 1],
    ["{type: boolean}", "true"],
    ["{type: list}", {}],
    ["{type: map}", []],
    ["{type: string, enum: [a, b]}", "c"],
    ["{type: string, pattern: '^a+$'}", "b"],
    ["{type: number, minimum: 1}", 0],
    ["{type: number, maximum: 1}", 2],
  ];
  test.each(wrong)("%s refuses %j, from the inventory too", (declared, value) => {
    const refused = { ok: false, code: "invalid_value" };
    const entry = object("Inventory", "i", { entries: [{ host: "u", parameters: { p: value } }] });
    expect(render([blueprint("b", spec(declared))], { parameters: { p: value } })).toMatchObject(refused);
    expect(render([blueprint("b", spec(declared))], { more: [entry] })).toMatchObject(refused);
  });

  test("an unset required parameter is refused, and an unset optional one is undefined", () => {
    const code = (declared: string) => render([blueprint("b", spec(declared))]);
    expect(code("{type: string, required: true}")).toMatchObject({ ok: false, code: "missing_parameter" });
    expect(code("{type: string}")).toMatchObject({ ok: false, code: "template_error" });
    expect(extra(spec("{type: string}", "{{ parameters.p | default: 'x' }}"))).toBe("x");
  });
});

describe("scalars", () => {
  test("templates in keys are not expanded", () => {
    expect(extra(`{config: {${NOP}, extra: {"{{ version }}": "{{ version }}"}}}`)).toEqual({
      "{{ version }}": "0.162.0",
    });
  });
  test("text that a template makes stays text, whatever it looks like", () => {
    const odd = [
      "yes",
      "0777",
      "1e3",
      "12:30",
      "2026-01-01",
      "~",
      "<<",
      "",
      " ",
      "a: b",
      "${env:X}",
      "\u{1F600}\u2028",
    ];
    const who = agent("u", Object.fromEntries(odd.map((text, k) => [`a${k}`, text])));
    const list = odd.map((_, k) => `"{{ agent.attributes.a${k} }}"`).join(", ");
    expect(extra(`{config: {${NOP}, extra: [${list}]}}`, { who })).toEqual(odd);
  });
  test("text that no YAML parser accepts is refused, not repaired", () => {
    const spec = blueprint("b", `{config: {${NOP}, extra: "{{ agent.attributes.a }}"}}`);
    for (const a of ["half \ud800 a pair", "NUL \0"]) {
      expect(render([spec], { who: agent("u", { a }) })).toMatchObject({ ok: false, code: "invalid_config" });
    }
  });
  test("an attribute name that looks like an encoded key is not decoded", () => {
    const who = agent("u", { "=x": "y", "=22": "z" });
    expect(extra(`{config: {${NOP}, extra: "{{ agent.attributes }}"}}`, { who })).toEqual({ "==x": "y", "==22": "z" });
  });
  test("alias expansion is bounded", () => {
    const many = (count: number, what: string): string => Array.from({ length: count }, () => what).join(", ");
    const spec = `{config: {${NOP}, extra: {x: &x [${many(1_000, "1")}], y: [${many(900, "*x")}]}}}`;
    const rendered = render([blueprint("b", spec)]);
    expect(rendered).toMatchObject({ ok: false, code: "invalid_config" });
    expect(textOf(rendered)).toContain("4 MiB");
  });
  test("expansion of data and text across many scalars is bounded", () => {
    const many = (scalar: string): string => Array.from({ length: 300 }, (_, k) => `k${k}: "${scalar}"`).join(", ");
    const big = Array.from({ length: 20_000 }, (_, k) => k);
    for (const scalar of ["{{ parameters.p }}", "{{ parameters.p | join: '' }}"]) {
      const spec = blueprint("b", `{parameters: {p: {type: list}}, config: {${NOP}, extra: {${many(scalar)}}}}`);
      const rendered = render([spec], { parameters: { p: big } });
      expect(rendered).toMatchObject({ ok: false, code: "template_error" });
      expect(textOf(rendered)).toContain("4 MiB");
      expect(textOf(rendered)).not.toContain("more)");
    }
  });
});

describe("the same inputs give the same bytes", () => {
  const LISTING = "{% for p in parameters.p %}{{ p[0] }}={{ p[1] }};{% endfor %}{{ parameters.p | json | size }}";
  const spec = `{parameters: {p: {type: map}}, config: {${NOP}, extra: {a: "${LISTING}", b: "{{ parameters.p }}", c: "{{ agent.attributes | json | size }}{% for a in agent.attributes %}{{ a[0] }}{% endfor %}"}}}`;
  const turned = (map: Record<string, Plain>): Record<string, Plain> =>
    Object.fromEntries(Object.entries(map).toReversed());

  test("in whatever order maps were written and attributes reported (50 random ones)", () => {
    const maps = fc.dictionary(fc.string().map(encodeKey), fc.oneof(fc.integer(), fc.stringMatching(/^[ -z]*$/)), {
      maxKeys: 6,
    });
    fc.assert(
      fc.property(maps, maps, (p, attributes) => {
        const first = render([blueprint("b", spec)], { parameters: { p }, who: agent("u", attributes) });
        const second = render([blueprint("b", spec)], {
          parameters: { p: turned(p) },
          who: agent("u", turned(attributes)),
        });
        expect(second).toEqual(first);
      }),
      { numRuns: 50, seed: 20261130 },
    );
  });

  test("in any rendering order: agents of one fleet never get each other's configuration", () => {
    const entries = `[{host: a, parameters: {p: {22: x}}}, {host: b, parameters: {p: {"22": x}}}, {host: c, parameters: {p: {y: 1, x: 2}}}, {host: d, parameters: {p: {x: 2, y: 1}}}]`;
    const shadowed =
      "{% if fleet.labels.team == 'none' %}{% assign agent = fleet %}{% endif %}{% for agent in parameters.p %}{% else %}{% endfor %}{{ agent.hostName }}";
    const hosts = ["a", "b", "c", "d"];
    for (const text of [spec, spec.replace("{a: ", `{d: "${shadowed}", a: `)]) {
      const b = blueprint("b", text);
      const alone = hosts.map((host) => textOf(render([b], { who: agent(host), more: [inventory(entries)] })));
      for (const order of [hosts, hosts.toReversed()]) {
        const snapshot = { objects: [b, inventory(entries)] };
        const together = new Map(
          order.map((host) => [host, textOf(renderConfig(snapshot, fleetOf(), agent(host), "0.162.0", sha256))]),
        );
        expect(hosts.map((host) => together.get(host))).toEqual(alone);
      }
      expect(new Set(alone).size).toBe(text === spec ? 3 : 4);
      expect(alone[0]).toContain("22: x");
      expect(alone[1]).toContain('"22": x');
    }
  });
});

describe("from one snapshot to the next", () => {
  const snapshotOf = (inParent: string): Objects => ({
    objects: [
      blueprint("parent", `{config: {${NOP}, extra: ${inParent}}}`),
      blueprint("b", `{extends: parent, config: {name: "{{ agent.hostName }}"}}`),
    ],
  });
  const who = agent("u");
  const renderIn = (snapshot: Objects) => renderText(snapshot, fleetOf(), who, "", identifier(snapshot, [who])(who));

  test("blueprints that stayed as they were are not rendered again", () => {
    const first = snapshotOf("one");
    expect(renderIn(shareBlueprints(snapshotOf("one"), [first]))).toBe(renderIn(first));
  });

  test("a changed parent affects its unchanged child, but not the previous snapshot", () => {
    const first = snapshotOf("one");
    expect(renderIn(first)).toMatchObject({ text: expect.stringContaining("extra: one") });
    const second = shareBlueprints(snapshotOf("two"), [first]);
    expect(renderIn(second)).toMatchObject({ text: expect.stringContaining("extra: two") });
    expect(renderIn(first)).toMatchObject({ text: expect.stringContaining("extra: one") });
  });
});

describe("when an agent's attributes change", () => {
  const rendererOf = (template: string) => {
    const snapshot = { objects: [blueprint("b", `{config: {${NOP}, extra: "{{ ${template} }}"}}`)] };
    return (attributes: Record<string, unknown>) => {
      const who = agent("u", attributes);
      return renderText(snapshot, fleetOf(), who, "", identifier(snapshot, [who])(who));
    };
  };

  test("a template that reads an absent attribute is rendered again only when that attribute appears", () => {
    const renderWith = rendererOf("agent.attributes.port | default: 1");
    expect(renderWith({ other: "a" })).toBe(renderWith({ other: "b" }));
    expect(renderWith({ port: 2 })).toMatchObject({ text: expect.stringContaining("extra: 2") });
  });

  test("a reported value cannot pose as an absent attribute and leak to other hosts", () => {
    const renderWith = rendererOf("agent.attributes.port | default: 1");
    renderWith({ port: ["absent at", 2] });
    expect(renderWith({})).toMatchObject({ text: expect.stringContaining("extra: 1") });
  });

  test.each([
    ["true", "true"],
    [" false ", "false"],
    ["nil", "null"],
    ["empty", ""],
    ["(1..2)", "1,2"],
  ])("each host has its own value behind the index [%s]", (index, key) => {
    const renderWith = rendererOf(`agent.attributes[${index}].x`);
    for (const beside of [{}, { x: 0 }])
      for (const x of [1, 2])
        expect(renderWith({ ...beside, [key]: { x } })).toMatchObject({ text: expect.stringContaining(`extra: ${x}`) });
  });

  test("a template that counts the attributes is rendered again when one is added", () => {
    const renderWith = rendererOf("agent.attributes.size");
    expect(renderWith({ a: 1 })).toMatchObject({ text: expect.stringContaining("extra: 1") });
    expect(renderWith({ a: 1, b: 2 })).toMatchObject({ text: expect.stringContaining("extra: 2") });
  });
});

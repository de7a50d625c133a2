/** A repository with secrets of each kind: in settings, in comments, and in parameters that templates move around. */
import { object } from "./worlds/git-repository.ts";

/** Every part of a planted secret matches, also in Base64. */
export const LEAK = /QZQZQZ|UVpRWlFa/;

const blueprint = (secret: string): string => `
  parameters:
    login: {type: string, required: true}
    vendor: {type: map, required: true}
    license_key: {type: string, required: true}
    spare: {type: string, default: ${secret}1}
  config:
    receivers: {otlp: {protocols: {grpc: {}}}}
    exporters:
      debug:
        api:
          # key: ${secret}2
          key: ${secret}3
        connection: Endpoint=sb://hub.example.com/;SharedAccessKey=${secret}4=
        datasource: postgres://ana:${secret}@${secret}#5@db.example.com/shop
        tokens: [${secret}6, "{{ parameters.spare }}"]
        htpasswd:
          inline: |
            ana:${secret}7
        endpoint: "https://ana:{{ parameters.login }}@in.example.com"
        other: {api: "{{ parameters.vendor }}"}
        note: "for {{ parameters.license_key | base64_encode }}"
    service: {pipelines: {logs: {receivers: [otlp], exporters: [debug]}}}`;

/** Two generations differ only in their secrets. */
export function plantedFiles(generation: string): Record<string, string> {
  const secret = `QZQZQZ${generation}`;
  const parameters = `{login: ${secret}8, vendor: {key: ${secret}9}, license_key: ${secret}0}`;
  return {
    "blueprints/web.yaml": object("Blueprint", "web", blueprint(secret)),
    "fleets/web.yaml": object("Fleet", "web", `{selector: {}, blueprint: web, parameters: ${parameters}}`),
    "inventory/web.yaml": object("Inventory", "web", `{entries: [{host: web-1, parameters: {login: ${secret}A}}]}`),
    "samples/agents/web.yaml": "name: web-1\nattributes: {host.name: web-1}\n",
  };
}

/** Marks each setting as a false alarm, so that a server applies the files. */
export const allowingSecrets = (files: Record<string, string>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(files).map(([path, text]) => [path, text.replaceAll(/: .+/g, "$& # myriarch:allow-secret")]),
  );

const UNQUOTED = [
  "*QZQZQZa",
  "!QZQZQZb x",
  "|QZQZQZc",
  '"QZQZQZd',
  "'a'QZQZQZe",
  "@QZQZQZf",
  "!!int QZQZQZg",
  `'a{{${"QZQZQZh".repeat(9)}'`,
];

/** Errors whose message or excerpt would quote a secret. */
export const BROKEN_FILES: Record<string, string> = {
  ...Object.fromEntries(
    UNQUOTED.map((value, k) => [`bad-${k}.yaml`, object("Blueprint", `bad-${k}`, `\n  config:\n    token: ${value}`)]),
  ),
  "typo.yaml": object("Fleet", "typo", "{parameters: {login: QZQZQZi}, bluprint: web}"),
  "enum.yaml": object(
    "Blueprint",
    "enum",
    "{parameters: {token: {type: string, enum: [QZQZQZj], default: QZQZQZk}}, config: {password: QZQZQZl}}",
  ),
};

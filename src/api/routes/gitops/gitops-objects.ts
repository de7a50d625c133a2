/** The objects of the applied snapshot, read-only. */
import type { FastifyPluginAsyncZod } from "fastify-type-provider-zod";
import { z } from "zod";
import { failure } from "../../../domain/errors.ts";
import { KINDS, type GitObject } from "../../../domain/gitops/kinds.ts";
import { maskSpec } from "../../../domain/gitops/mask-spec.ts";
import { objectsOfFleets, usersOf, usesOf } from "../../../domain/gitops/references.ts";
import { findObject, type Snapshot } from "../../../domain/gitops/snapshot.ts";
import * as schemas from "../../../domain/api-schemas/gitops-objects.ts";
import { problems } from "../../../domain/api-schemas/problem.ts";
import type { Pool } from "../../../store/database.ts";
import { readSnapshot } from "../../../store/gitops/gitops.ts";
import { readCursor, writeCursor } from "../../http/cursor.ts";
import { visibleFleets } from "../../auth/authorize.ts";
import type { FleetLimit } from "../../../domain/fleet/fleet-patterns.ts";
import { readSecretFlows } from "../../../store/gitops/secret-flows.ts";

const tags = ["gitops"];
type Listed = z.output<typeof schemas.gitObjects>;

export const gitopsObjectRoutes =
  ({ pool }: { pool: Pool }): FastifyPluginAsyncZod =>
  async (app) => {
    app.route({
      method: "GET",
      url: "/gitops/objects",
      schema: {
        tags,
        summary: "List the applied Git objects",
        description: "Sorted by kind and name, each with its commit, file and line.",
        querystring: schemas.gitObjectsQuery,
        response: { ...problems, 200: schemas.gitObjects },
      },
      handler: async (request) => list(await readVisible(pool, visibleFleets(request)), request.query),
    });
    app.route({
      method: "GET",
      url: "/gitops/objects/:kind/:name",
      schema: {
        tags,
        summary: "Get a Git object with its spec and references",
        params: schemas.gitObjectParams,
        response: { ...problems, 200: schemas.gitObjectDetail },
      },
      handler: async (request) => {
        const { kind, name } = request.params;
        const snapshot = await readVisible(pool, visibleFleets(request));
        const found = snapshot && findObject(snapshot, kind, name);
        if (snapshot === undefined || found === undefined) throw failure("not_found", { what: `${kind} ${name}` });
        return {
          ...showObject(found, snapshot.commit),
          spec: maskSpec(found.spec, await readSecretFlows(pool)) as Record<string, unknown>,
          uses: usesOf(snapshot, found).map(showReference),
          usedBy: usersOf(snapshot, found).map(showReference),
        };
      },
    });
  };

async function readVisible(pool: Pool, visible: FleetLimit): Promise<Snapshot | undefined> {
  const snapshot = await readSnapshot(pool);
  return snapshot === undefined || visible === null
    ? snapshot
    : { ...snapshot, objects: objectsOfFleets(snapshot, visible) };
}

const place = z.tuple([z.int(), z.string()]);
const placeOf = ({ kind, name }: GitObject): [number, string] => [KINDS.indexOf(kind), name];
const comesAfter = (object: GitObject, [kind, name]: [number, string]): boolean => {
  const [at, called] = placeOf(object);
  return at > kind || (at === kind && called > name);
};

function list(snapshot: Snapshot | undefined, asked: z.output<typeof schemas.gitObjectsQuery>): Listed {
  const after = asked.cursor === undefined ? undefined : readCursor(asked.cursor, place);
  const named = (snapshot?.objects ?? []).filter(({ name }) => name.includes(asked.name?.toLowerCase() ?? ""));
  const fitting = named
    .filter(({ kind }) => asked.kind === undefined || kind === asked.kind)
    .filter((object) => after === undefined || comesAfter(object, after))
    .toSorted((a, b) => (comesAfter(a, placeOf(b)) ? 1 : -1));
  const items = fitting.slice(0, asked.limit);
  const last = items.at(-1);
  return {
    commit: snapshot?.commit ?? null,
    items: items.map((object) => showObject(object, snapshot?.commit ?? "")),
    next: fitting.length > items.length && last !== undefined ? writeCursor(placeOf(last)) : null,
    kinds: Object.fromEntries(
      KINDS.map((kind) => [kind, named.filter((object) => object.kind === kind).length]),
    ) as Listed["kinds"],
  };
}

const showReference = ({ kind, name, source }: GitObject) => ({ kind, name, file: source.file, line: source.line });
const showObject = (object: GitObject, commit: string): z.output<typeof schemas.gitObject> => ({
  ...showReference(object),
  commit,
  description: object.metadata.description ?? null,
  labels: object.metadata.labels ?? {},
});

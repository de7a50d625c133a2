/**
 * Decides whether a principal may make a request. Reads require `viewer` and changes require `operator`, unless the route
 * asks for another role. The role must be global, unless `fleet-scopes.ts` says how to find the route's fleet.
 */
import type { FastifyRequest } from "fastify";
import { failure } from "../../domain/errors.ts";
import { isWithin, type FleetLimit } from "../../domain/fleet/fleet-patterns.ts";
import { fleetsFor } from "../../domain/access/access.ts";
import { scopeOf, type FleetScope } from "../../domain/access/fleet-scopes.ts";
import { missingRole, type Place } from "../../domain/access/missing-role.ts";
import { fleetsWith, rightsFrom, type Rights } from "../../domain/access/rights.ts";
import type { Role } from "../../domain/access/roles.ts";
import { dnsName, uid } from "../../domain/api-schemas/common.ts";
import { readAgentFleet, readCredentialFleets, readLaterNames } from "../../store/auth/fleet-limit.ts";
import type { Db } from "../../store/database.ts";
import { rollbackBody, rollbackQuery } from "../../domain/api-schemas/rollback.ts";
import { rolloutParams } from "../../domain/api-schemas/rollout.ts";
import { chooseRollback } from "../../store/rollback/choose-rollback.ts";
import { mayRepeatRollback } from "../../store/rollback/failed-returns.ts";
import { readRollbackReach } from "../../store/rollback/rollback-reach.ts";

export const isSafe = (method: string): boolean => method === "GET" || method === "HEAD" || method === "OPTIONS";

const rightsOfRequest = (request: FastifyRequest): Rights => request.principal ?? rightsFrom(undefined);

function needOf(request: FastifyRequest): Role {
  const access = request.is404 ? "viewer" : request.routeOptions.config.access;
  if (access !== undefined && access !== "open") return access;
  return isSafe(request.method) ? "viewer" : "operator";
}

function scopeOfRequest({ is404, method, routeOptions: { url = "" } }: FastifyRequest): FleetScope {
  if (is404 || url === "/api/*") return "shared";
  const path = url.replace(/^\/api\/v1/, "").replaceAll(/:(\w+)/g, "{$1}");
  return scopeOf(`${method === "HEAD" ? "GET" : method} ${path}`);
}

const permittedFleets = (request: FastifyRequest): FleetLimit =>
  fleetsFor(rightsOfRequest(request), needOf(request), scopeOfRequest(request));

/** The fleets that a response may show. */
export const visibleFleets = (request: FastifyRequest): FleetLimit => fleetsWith(rightsOfRequest(request), "viewer");

/** Throws `forbidden` unless the caller has the route's role on each of these fleets. Null requires the global role. */
export function requireFleets(request: FastifyRequest, fleets: readonly (string | null)[]): void {
  const permitted = permittedFleets(request);
  const refused = fleets.find((fleet) => !isWithin(permitted, fleet));
  if (refused === undefined) return;
  if (refused === null) throw forbidden(request, "global");
  const isKnown =
    isWithin(visibleFleets(request), refused) || refused === (fleetInPath(request) ?? fleetInBody(request));
  throw forbidden(request, isKnown ? { fleet: refused } : "hidden");
}

const forbidden = (request: FastifyRequest, place: Place): Error =>
  failure("forbidden", missingRole(rightsOfRequest(request), needOf(request), place));

function fleetInPath(request: FastifyRequest): string | undefined {
  if (scopeOfRequest(request) !== "path") return undefined;
  const { fleet, name } = request.params as { fleet?: string; name?: string };
  return dnsName.safeParse(fleet ?? name).data;
}

/** Undefined unless the route takes its fleet from the body, and the body has been read and names a valid one. */
export function fleetInBody(request: FastifyRequest): string | undefined {
  if (scopeOfRequest(request) !== "body") return undefined;
  return dnsName.safeParse((request.body as { fleet?: unknown } | null | undefined)?.fleet).data;
}

/**
 * Runs before the body is read. Rejects a caller that has the route's role neither globally nor on any fleet that could
 * apply.
 */
export function authorizeRoute(request: FastifyRequest): void {
  if (permittedFleets(request)?.length !== 0) return;
  const scope = scopeOfRequest(request);
  // The fleet is named in the body, so leave the refusal to `authorizeFleet`.
  if (scope === "body" && rightsOfRequest(request).fleetRoles !== undefined) return;
  const fleet = fleetInPath(request);
  if (fleet !== undefined) throw forbidden(request, { fleet });
  throw forbidden(request, scope === "global" ? "global" : scope === "shared" ? "any" : "affected");
}

/** Checks the caller's role on the fleets that the request affects. The request is parsed, but not yet validated. */
export async function authorizeFleet(request: FastifyRequest, db: Db): Promise<void> {
  if (permittedFleets(request) === null) return;
  requireFleets(request, await fleetsOfRequest(request, db));
  const rollout = await rolledBackBy(request, db);
  if (rollout !== undefined) requireFleets(request, await readRollbackReach(db, rollout));
}

/**
 * The rollout that the request rolls back, or previews the rollback of. Undefined for malformed parameters, which
 * validation rejects later.
 */
async function rolledBackBy(request: FastifyRequest, db: Db): Promise<{ fleet: string; n: number } | undefined> {
  const { name, control } = request.params as { name?: string; control?: string };
  const retried = control === "retry" ? rolloutParams.safeParse(request.params).data : undefined;
  if (retried !== undefined) return (await mayRepeatRollback(db, retried)) ? retried : undefined;
  if (control !== "rollback" && request.routeOptions.url?.endsWith("/rollback") !== true) return undefined;
  if (name === undefined) return rolloutParams.safeParse(request.params).data;
  const input = isSafe(request.method) ? rollbackQuery.safeParse(request.query) : rollbackBody.safeParse(request.body);
  const choice = await chooseRollback(db, name, input.data?.to);
  return "rollout" in choice ? choice.rollout : undefined;
}

async function fleetsOfRequest(request: FastifyRequest, db: Db): Promise<(string | null)[]> {
  const params = request.params as Record<string, string | undefined>;
  const scope = scopeOfRequest(request);
  switch (scope) {
    case "path":
      return [(await renamedFleetOf(request, db)) ?? fleetName(params["fleet"] ?? params["name"])];
    case "body":
      return [fleetName((request.body as { fleet?: unknown } | null | undefined)?.fleet)];
    case "agent":
      return fleetsOfObject(request, "agent", params["uid"], async (id) => [await readAgentFleet(db, id)]);
    case "host_credential":
      return fleetsOfObject(request, "host credential", params["id"], (id) => readCredentialFleets(db, id));
    case "filtered":
    case "shared":
      return [];
    case "global":
      return [null];
    default:
      return scope satisfies never;
  }
}

/** A renamed fleet's rollback runs under its former name. A role on the new fleet with that name must not control it. */
async function renamedFleetOf(request: FastifyRequest, db: Db): Promise<string | undefined> {
  const rollout = isSafe(request.method) ? undefined : rolloutParams.safeParse(request.params).data;
  const names = rollout === undefined ? [] : await readLaterNames(db, rollout);
  return names.find((name) => isWithin(permittedFleets(request), name)) ?? names[0];
}

function fleetName(value: unknown): string | null {
  if (value === undefined) return null;
  const { data } = dnsName.safeParse(value);
  if (data === undefined) throw failure("invalid_request", { message: "the fleet's name is not valid" });
  return data;
}

/** An object that the caller cannot see gets the same response as one that does not exist. */
async function fleetsOfObject(
  request: FastifyRequest,
  kind: string,
  given: string | undefined,
  read: (id: string) => Promise<(string | null)[]>,
): Promise<(string | null)[]> {
  const id = uid.safeParse(given).data;
  if (id === undefined) throw failure("invalid_request", { message: `the ${kind}'s ID must be a UUID` });
  const fleets = await read(id);
  if (!fleets.some((fleet) => isWithin(visibleFleets(request), fleet)))
    throw failure("not_found", { what: `${kind} ${id} in your fleets` });
  return fleets;
}

/** Derives a user's name and role from the identity provider's claims. */
import { ROLES, type Role } from "../access/roles.ts";
import { rightsFrom, type FleetRole, type Rights } from "../access/rights.ts";

export type SignInRules = {
  /** The claim whose text is the principal's name. */
  nameClaim: string;
  /** The claim with groups or roles; dots lead into objects (`realm_access.roles`). */
  roleClaim: string;
  /** Values of that claim for each role; `*` matches every user that the provider signs in. */
  roles: Readonly<Record<Role, readonly string[]>>;
  /** Values of that claim that give a role for some fleets. */
  fleetRoles?: readonly (FleetRole & { groups: readonly string[] })[] | undefined;
  /** If true, only users who signed in through the identity provider count for `two_person`. */
  requiredForTwoPerson?: boolean;
};
type Claims = Readonly<Record<string, unknown>>;
export type SignInVerdict =
  | ({ do: "sign_in"; name: string } & Rights)
  | { do: "refuse"; code: "sign_in_name_refused"; because: string }
  | { do: "refuse"; code: "sign_in_no_role" | "sign_in_claim_omitted"; name: string; claim: string };

/** Names that the audit log reserves for built-in principals. */
const RESERVED = new Set(["admin", "system", "unknown", "temporal-signal", "temporal-update", "temporal-cancel"]);
const MAX_NAME_CHARS = 200;

/**
 * The highest global role and all fleet roles of the user, or why there are none. A name that is missing, reserved, not
 * printable, or an address that the provider has not verified is refused, because it would appear in approvals and in
 * the audit log.
 */
export function evaluateSignIn(claims: Claims, rules: SignInRules): SignInVerdict {
  const said = claimOf(claims, rules.nameClaim);
  const name = typeof said === "string" ? said.trim() : "";
  const because = refusedName(name, claims, rules);
  if (because !== undefined) return { do: "refuse", code: "sign_in_name_refused", because };
  const values = textsOf(claimOf(claims, rules.roleClaim));
  const isMember = (groups: readonly string[]): boolean => groups.some((it) => it === "*" || values.includes(it));
  const global = ROLES.findLast((it) => isMember(rules.roles[it]));
  const fleetRoles = (rules.fleetRoles ?? []).flatMap(({ groups, ...granted }) => (isMember(groups) ? [granted] : []));
  if (global !== undefined || fleetRoles.length > 0) return { do: "sign_in", name, ...rightsFrom(global, fleetRoles) };
  const code = values.length === 0 && isOmitted(claims, rules.roleClaim) ? "sign_in_claim_omitted" : "sign_in_no_role";
  return { do: "refuse", code, name, claim: rules.roleClaim };
}

/** Whether the provider sent only a reference to the claim, as Entra ID does for a user with more than 200 groups. */
function isOmitted({ _claim_names: elsewhere, hasgroups }: Claims, claim: string): boolean {
  if (claim === "groups" && isTrue(hasgroups)) return true;
  return typeof elsewhere === "object" && elsewhere !== null && Object.hasOwn(elsewhere, claim);
}

/** Cognito sends booleans as strings. */
const isTrue = (value: unknown): boolean => value === true || (typeof value === "string" && /^true$/i.test(value));

function refusedName(name: string, claims: Claims, { nameClaim, roleClaim }: SignInRules): string | undefined {
  if (name === "")
    return `the identity provider returned no ${nameClaim} claim; add its scope to the client, or set auth.oidc.nameClaim`;
  // oxlint-disable-next-line no-control-regex -- the pattern must match control characters
  if (name.length > MAX_NAME_CHARS || /[\u0000-\u001f\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2066-\u2069]/.test(name))
    return `the ${nameClaim} claim is longer than ${MAX_NAME_CHARS} characters or contains unprintable characters`;
  if (RESERVED.has(name.toLowerCase())) return `${name} is reserved`;
  // Some providers, such as Entra ID, never send email_verified.
  if ([nameClaim, roleClaim].includes("email") && !isTrue(claims["email_verified"] ?? true))
    return "the identity provider has not verified the email address";
  return undefined;
}

/**
 * Looks up a claim by its full name, which may contain dots because some providers use URLs. Otherwise treats the name
 * as a dotted path.
 */
function claimOf(claims: Claims, name: string): unknown {
  if (Object.hasOwn(claims, name)) return claims[name];
  return name.split(".").reduce<unknown>((at, key) => {
    if (at === null || typeof at !== "object" || !Object.hasOwn(at, key)) return undefined;
    return (at as Claims)[key];
  }, claims);
}

const textsOf = (value: unknown): string[] =>
  (Array.isArray(value) ? (value as unknown[]) : [value]).filter((it) => typeof it === "string");

/** In the dialog that revokes an API token: the tokens that it created, and what happens to them. */
import { useQuery } from "@tanstack/react-query";
import { describeKept, planRevocation, tokenNames } from "../../../../src/domain/access/revocation.ts";
import { useNow } from "../../app/clock.ts";
import { useMe } from "../../app/me.ts";
import { readApiTokens, readEnrollmentTokens } from "./token-queries.ts";

export function CreatedTokensField({ id }: { id: string }) {
  const { data: api = [] } = useQuery(readApiTokens);
  const { data: enrollment = [] } = useQuery(readEnrollmentTokens);
  const request = { caller: useMe().tokenId, now: new Date(useNow()).toISOString() };
  const token = api.find((it) => it.id === id);
  if (token === undefined) return null;
  const { alsoRevoked, kept, needsChoice } = planRevocation(token, { api, enrollment }, request);
  return (
    <>
      {alsoRevoked.length > 0 && (
        <label>
          It created {tokenNames(alsoRevoked)}
          <select name="created" defaultValue="" required={needsChoice !== undefined}>
            <option value="">{needsChoice === undefined ? "Revoke them too" : `Choose, because ${needsChoice}`}</option>
            {needsChoice !== undefined && <option value="revoke">Revoke them too</option>}
            <option value="keep">Keep them</option>
          </select>
        </label>
      )}
      {kept.length > 0 && <p>{describeKept(kept).join(" ")}</p>}
    </>
  );
}

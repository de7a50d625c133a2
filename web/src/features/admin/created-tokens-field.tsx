/** In the dialog that revokes an API token: the tokens that it created, and what happens to them. */
import { useQuery } from "@tanstack/react-query";
import { readApiTokens, readEnrollmentTokens } from "./token-queries.ts";

export function CreatedTokensField({ id }: { id: string }) {
  const { data: api = [] } = useQuery(readApiTokens);
  const { data: enrollment = [] } = useQuery(readEnrollmentTokens);
  const created = [...api, ...enrollment].filter((it) => it.revokedAt === null && it.ancestors.includes(id));
  return (
    created.length > 0 && (
      <label>
        It created {created.map(({ name }) => name).join(", ")}
        <select name="created" defaultValue="" required>
          <option value="">Choose</option>
          <option value="revoke">Revoke them too, except your own token and those with hosts</option>
          <option value="keep">Keep them</option>
        </select>
      </label>
    )
  );
}

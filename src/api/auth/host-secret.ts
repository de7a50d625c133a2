/**
 * A host's secret contains its own database row, encrypted and authenticated, so that it survives a database restore.
 *
 * The server's key alone must not be enough to make one. So it also contains a proof: the enrollment token, of which the
 * database has only the hash. The proof is encrypted under that hash, so a secret and the key do not reveal the token.
 */
import { randomBytes } from "node:crypto";
import { z } from "zod";
import { HOST_SECRET_PREFIX, isHostSecret, type HostGrant, type Proof } from "../../domain/agents/host-credential.ts";
import type { Keys } from "../../domain/config/rotation.ts";
import type { DecryptedSecret } from "../../store/auth/recover-credentials.ts";
import { hashSecret } from "../../store/auth/tokens.ts";
import { createConfigCipher, type ConfigCipher } from "../opamp/effective-config/encryption.ts";

export type HostSecrets = {
  /** `token`: the enrollment token that the host presented. */
  create(grant: HostGrant, token: string): string;
  /** Undefined unless one of the server's current keys created exactly this secret. */
  read(secret: string): DecryptedSecret | undefined;
};

/**
 * The last element has the form `RANDOM.PROOF`. The proof cannot be a seventh element, because release 0.3.0, which
 * wrote only `RANDOM`, would fail on it.
 */
const Contents = z.tuple([z.guid(), z.guid(), z.string(), z.array(z.guid()), z.number(), z.string()]);
const encode = (bytes: Buffer): string => HOST_SECRET_PREFIX + bytes.toString("base64url");
const proofCipher = (tokenHash: Buffer): ConfigCipher => createConfigCipher([tokenHash], "myriarch host proof v1");

export function createHostSecrets(keys: Keys): HostSecrets {
  const cipher = createConfigCipher(keys, "myriarch host credential v1");
  return {
    create({ host, tokenId, hostName, claims, issuedAt }, token) {
      const proof = proofCipher(hashSecret(token)).seal(Buffer.from(token));
      // The random part keeps a stored secret unguessable even if the key leaks.
      const tail = [randomBytes(18), proof].map((bytes) => bytes.toString("base64url")).join(".");
      return encode(
        cipher.seal(Buffer.from(JSON.stringify([host, tokenId, hostName, claims, issuedAt.getTime(), tail]))),
      );
    },
    read(secret) {
      if (!isHostSecret(secret)) return undefined;
      const bytes = Buffer.from(secret.slice(HOST_SECRET_PREFIX.length), "base64url");
      // Accept only the canonical encoding. Any other has a different hash, and would look like a secret lost in a
      // restore.
      const plain = encode(bytes) === secret ? cipher.open(bytes) : undefined;
      if (plain === undefined) return undefined;
      const [host, tokenId, hostName, claims, issuedAtMs, tail] = Contents.parse(JSON.parse(plain.toString()));
      const grant = { host, tokenId, hostName, claims, issuedAt: new Date(issuedAtMs) };
      return { secret, grant, checkProof: (tokenHash) => checkProof(tail.split(".")[1], tokenHash) };
    },
  };
}

function checkProof(proof: string | undefined, tokenHash: Buffer): Proof {
  if (proof === undefined) return "absent";
  const token = proofCipher(tokenHash).open(Buffer.from(proof, "base64url"));
  return token !== undefined && hashSecret(token.toString()).equals(tokenHash) ? "valid" : "invalid";
}

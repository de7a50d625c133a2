/** Reads the public keys of a trust rule: ECDSA P-256 in PEM, as `cosign generate-key-pair` writes them. */

const PEM = /-----BEGIN PUBLIC KEY-----([A-Za-z0-9+/=\s]*)-----END PUBLIC KEY-----/g;
/** Every P-256 key has this DER header, followed by its two coordinates. */
const P256_KEY = /^3059301306072a8648ce3d020106082a8648ce3d03010703420004([0-9a-f]{64})([0-9a-f]{64})$/;
const P256_PRIME = 2n ** 256n - 2n ** 224n + 2n ** 192n + 2n ** 96n - 1n;
const P256_B = 0x5ac635d8aa3a93e7b3ebbd55769886bc651d06b0cc53b0f63bce3c3e27d2604bn;
const MAX_KEYS = 8;

/** Returns each key as base64 DER. `because` never quotes the input, which may be a private key. */
export function readPublicKeys(text: string): { ok: true; keys: string[] } | { ok: false; because: string } {
  if (text.includes("PRIVATE KEY")) return { ok: false, because: "contains a private key; use the text of cosign.pub" };
  const keys = Array.from(text.matchAll(PEM), ([, body = ""]) => body.replaceAll(/\s/g, ""));
  if (keys.length === 0 || text.replaceAll(PEM, "").trim() !== "")
    return { ok: false, because: "must contain only public keys in PEM format, such as the text of cosign.pub" };
  if (keys.length > MAX_KEYS) return { ok: false, because: `must contain at most ${MAX_KEYS} keys` };
  const invalid = keys.findIndex((key) => !isP256(key));
  if (invalid >= 0) return { ok: false, because: `key ${invalid + 1} is not a valid ECDSA P-256 public key` };
  return { ok: true, keys };
}

/** Checking the curve's equation catches a mistyped key without loading a crypto library into an idle updater. */
function isP256(base64: string): boolean {
  if (!/^[A-Za-z0-9+/]{122}==$/.test(base64)) return false;
  const hex = Array.from(atob(base64), (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
  const [x, y] = (P256_KEY.exec(hex) ?? []).slice(1).map((digits) => BigInt(`0x${digits}`));
  return x !== undefined && y !== undefined && (y * y - x * x * x + 3n * x - P256_B) % P256_PRIME === 0n;
}

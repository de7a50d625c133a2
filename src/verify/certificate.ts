/**
 * Reads the signer's details from a Fulcio certificate. It does not decide whether the certificate is trusted; see
 * `signature.ts` for that.
 */
import { X509Certificate as NodeCertificate, type KeyObject } from "node:crypto";
import { X509Certificate } from "@sigstore/core";
import { failure } from "../domain/errors.ts";

/** Extensions of certificates issued by Fulcio (https://github.com/sigstore/fulcio/blob/main/docs/oid-info.md). */
const OID_ISSUER_RAW = "1.3.6.1.4.1.57264.1.1";
const OID_ISSUER = "1.3.6.1.4.1.57264.1.8";
const OID_SOURCE_REPOSITORY = "1.3.6.1.4.1.57264.1.12";
const OID_SOURCE_REF = "1.3.6.1.4.1.57264.1.14";
const TAG_UTF8_STRING = 0x0c;
/** The signer chooses the identity, so its length is limited. A workflow's identity has about 130 characters. */
const MAX_IDENTITY_CHARS = 512;

export type SigningCertificate = { der: Buffer; publicKey: KeyObject; parsed: X509Certificate };

/**
 * Parses the leaf certificate. Throws `bundle_malformed`, or `bundle_key_unsupported` unless its key is ECDSA P-256.
 */
export function readCertificate(raw: Uint8Array): SigningCertificate {
  const der = Buffer.from(raw);
  let certificate: SigningCertificate;
  try {
    const { publicKey, raw: whole } = new NodeCertificate(der);
    if (!whole.equals(der)) throw new Error("trailing bytes");
    certificate = { der, publicKey, parsed: X509Certificate.parse(der) };
  } catch (error) {
    throw failure("bundle_malformed", { message: "the certificate cannot be parsed" }, error);
  }
  const { asymmetricKeyType, asymmetricKeyDetails } = certificate.publicKey;
  if (asymmetricKeyType !== "ec" || asymmetricKeyDetails?.namedCurve !== "prime256v1")
    throw failure("bundle_key_unsupported", {
      key: asymmetricKeyDetails?.namedCurve ?? asymmetricKeyType ?? "unknown",
    });
  return certificate;
}

/**
 * The one identity of the certificate. Throws `identity_mismatch` unless it has exactly one subject alternative name and
 * that is a URI of at most 512 characters: with several names of several kinds, readers disagree on which one counts.
 */
export function identityOf({ der, parsed }: SigningCertificate): string {
  const names = new NodeCertificate(der).subjectAltName ?? "";
  const uri = parsed.extSubjectAltName?.uri;
  if (uri === undefined || names !== `URI:${uri}` || uri.length > MAX_IDENTITY_CHARS)
    throw failure("identity_mismatch", { identity: printable(names) || "without a name" });
  return uri;
}

/** The identity provider that vouched for the signer; "" when the certificate does not say. */
export function issuerOf({ parsed }: SigningCertificate): string {
  return utf8Extension(parsed, OID_ISSUER) ?? parsed.extension(OID_ISSUER_RAW)?.value.toString("utf8") ?? "";
}

/** The repository whose run signed, as its URI; undefined when the certificate does not say. */
export function sourceRepositoryOf({ parsed }: SigningCertificate): string | undefined {
  return utf8Extension(parsed, OID_SOURCE_REPOSITORY);
}

/** The Git ref that the run built; undefined when the certificate does not say. */
export function sourceRefOf({ parsed }: SigningCertificate): string | undefined {
  return utf8Extension(parsed, OID_SOURCE_REF);
}

function utf8Extension(certificate: X509Certificate, oid: string): string | undefined {
  const content = certificate.extension(oid)?.valueObj.subs[0];
  return content?.tag.number === TAG_UTF8_STRING ? content.value.toString("utf8") : undefined;
}

/** Makes untrusted text safe for a one-line message: printable ASCII only, and limited in length. */
export function printable(text: string): string {
  return text.replaceAll(/[^\x20-\x7e]/g, "?").slice(0, MAX_IDENTITY_CHARS);
}

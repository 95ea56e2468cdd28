// Creates and renews CA, member, client and self-signed certificates.
import type { Name } from "@peculiar/x509";
import { CertificateError, certificatesIn, isSelfSigned, parseCertificate, pemOf } from "../../platform/pki/index.ts";
import { type CertifiedKey, newPrivateKey, parseCredentials } from "./credentials.ts";
import { alternativeName } from "./host-names.ts";
import { type CertificateTemplate, DAY_MS, type Issuer, publicKeyOf, sign } from "./signature.ts";
import { loadX509, type X509 } from "./x509.ts";

export interface AuthorityOptions {
  /** The common name. Default: "Keelson CA". */
  readonly name?: string | undefined;
  /** How long the certificate is valid. Default: 3650. */
  readonly days?: number | undefined;
}

export interface CertificateOptions {
  /** The common name. In a client certificate, this is the user name. */
  readonly name: string;
  /**
   * Host names and IP addresses at which a member is reached. A certificate with hosts is valid for servers and for
   * clients, because a member is both; one without hosts is valid for clients only.
   */
  readonly hosts?: readonly string[] | undefined;
  /** How long the certificate is valid. Default: 365. */
  readonly days?: number | undefined;
}

const AUTHORITY_DAYS = 3650;
const CERTIFICATE_DAYS = 365;
/** RFC 5280, ub-common-name. */
const NAME_LENGTH_MAX = 64;

/** A new CA. The holder of its key can create certificates that the cluster accepts. */
export async function createAuthority({
  name = "Keelson CA",
  days = AUTHORITY_DAYS,
}: AuthorityOptions = {}): Promise<CertifiedKey> {
  const x509 = await loadX509();
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  return await certify(x509, {
    subject: commonName(x509, name),
    days,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true), // path length 0: no intermediate CAs
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
    ],
  });
}

/**
 * A certificate with a new key, signed by `authority`. It expires with the CA at the latest. Throws CertificateError if
 * the CA cannot sign, or if the name or a host is not valid.
 */
export async function issueCertificate(authority: CertifiedKey, options: CertificateOptions): Promise<CertifiedKey> {
  const x509 = await loadX509();
  return await certify(x509, claimsOf(x509, options), issuerOf(x509, authority));
}

/** A self-signed certificate, for members that only encrypt and don't authenticate each other. */
export async function selfSigned(options: CertificateOptions): Promise<CertifiedKey> {
  const x509 = await loadX509();
  return await certify(x509, claimsOf(x509, options));
}

/**
 * Renews a certificate for `days` from now, by default for its original duration. The key and the chain are kept. As a
 * result, only one file is replaced, a server always reads a matching pair, and certificates issued by a renewed CA
 * remain valid. `authority` may be omitted for a self-signed certificate.
 */
export async function renewCertificate(
  old: CertifiedKey,
  { authority, days }: { readonly authority?: CertifiedKey | undefined; readonly days?: number | undefined } = {},
): Promise<CertifiedKey> {
  const x509 = await loadX509();
  const { certificate, privateKey } = parseCredentials(old);
  const { subjectName: subject, extensions, notBefore, notAfter } = new x509.X509Certificate(certificate.raw);
  const isOwnIssuer = isSelfSigned(parseCertificate(certificate));
  if (!isOwnIssuer && authority === undefined) throw new CertificateError("renewing it requires the CA that issued it");
  const template = {
    subject,
    privateKey,
    days: days ?? Math.max(1, Math.floor((notAfter.getTime() - notBefore.getTime()) / DAY_MS)),
    extensions: extensions.filter((extension) => !(extension instanceof x509.AuthorityKeyIdentifierExtension)),
  };
  const issuer = isOwnIssuer || authority === undefined ? undefined : issuerOf(x509, authority);
  const [, ...chain] = certificatesIn(old.cert);
  return { cert: [await sign(x509, template, issuer), ...chain].join(""), key: old.key };
}

type Claims = Omit<CertificateTemplate, "privateKey">;

/** Creates a key, and its certificate. */
async function certify(x509: X509, claims: Claims, issuer?: Issuer): Promise<CertifiedKey> {
  const privateKey = newPrivateKey();
  const keyId = await x509.SubjectKeyIdentifierExtension.create(publicKeyOf(privateKey));
  const template = { ...claims, privateKey, extensions: [...claims.extensions, keyId] };
  return { cert: await sign(x509, template, issuer), key: pemOf(privateKey) };
}

function claimsOf(x509: X509, { name, hosts = [], days = CERTIFICATE_DAYS }: CertificateOptions): Claims {
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const isServer = hosts.length > 0;
  return {
    subject: commonName(x509, name),
    days,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(isServer ? [serverAuth, clientAuth] : [clientAuth]),
      ...(isServer ? [new x509.SubjectAlternativeNameExtension(hosts.map(alternativeName))] : []),
    ],
  };
}

/** Throws CertificateError if `authority` can't sign. */
export function issuerOf(x509: X509, authority: CertifiedKey): Issuer {
  const { certificate, privateKey } = parseCredentials(authority, "CA's ");
  if (!certificate.ca) throw new CertificateError("the CA's certificate is not allowed to sign certificates");
  const parsed = new x509.X509Certificate(certificate.raw);
  if (parsed.notAfter.getTime() <= Date.now()) {
    throw new CertificateError(`the CA expired on ${parsed.notAfter.toISOString().slice(0, 10)}: renew it first`);
  }
  const keyId = parsed.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  return { name: parsed.subjectName, privateKey, keyId, notAfter: parsed.notAfter };
}

function commonName(x509: X509, name: string): Name {
  if (name === "" || name.length > NAME_LENGTH_MAX) {
    throw new CertificateError(`the name "${name}" has ${name.length} characters; allowed: 1 to ${NAME_LENGTH_MAX}`);
  }
  return new x509.Name([{ CN: [{ utf8String: name }] }]);
}

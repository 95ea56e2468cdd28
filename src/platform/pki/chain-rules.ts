// Validation rules for a certificate chain whose signatures are valid: the rules of Go's crypto/x509, plus OpenSSL's
// additional rules.
import { hasShortKey, hasSupportedKey, hasSupportedSignature } from "./algorithms.ts";
import {
  type Certificate,
  EXTENDED_KEY_USAGE,
  EXTENSION,
  type Extension,
  extensionOf,
  isUsableAs,
  KEY_USAGE,
  NAME_TAG,
  quotedName,
  type TlsRole,
} from "./certificate.ts";
import { type Element, elementsOf, oidOf, PRINTABLE_STRING, sequenceOf } from "./der.ts";
import { meetsNameConstraints, nameConstraintsOf } from "./name-constraints.ts";

/** The leaf, the CA that signed it, and so on up to a trusted certificate. A trusted leaf is a chain by itself. */
export type Chain = readonly [Certificate, ...Certificate[]];

export interface Use {
  readonly role: TlsRole;
  readonly nowMs: number;
}

/** A certificate in its chain. */
interface ChainLink extends Use {
  readonly certificate: Certificate;
  /** 0 for the leaf. */
  readonly depth: number;
  readonly chain: Chain;
  /** Undefined for the trusted certificate. */
  readonly issuer: Certificate | undefined;
}

/** Returns a description of the violation with advice, or undefined if the certificate passes. */
type Rule = (link: ChainLink) => string | undefined;

const GO_RULES: readonly Rule[] = [
  validity,
  purpose,
  permissionToSign,
  pathLength,
  algorithms,
  issuerEncoding,
  wellFormedNames,
  knownExtensions,
  permittedNames,
  explicitPolicy,
];
const OPENSSL_RULES: readonly Rule[] = [keyLength, signingUsage, nameConstraints];

/**
 * Returns every reason why Go would reject the chain, except for some name constraints, which OpenSSL checks. Each text
 * gives the cause and advice, and completes a sentence whose subject is the leaf, such as "the server's certificate".
 */
export function violationsOf(chain: Chain, use: Use): readonly string[] {
  return applyRules(GO_RULES, chain, use);
}

/** Returns the reason why the chain also requires OpenSSL's approval, or undefined if the rules here are sufficient. */
export function opensslRuleViolation(chain: Chain, use: Use): string | undefined {
  return applyRules(OPENSSL_RULES, chain, use)[0];
}

/** Why the key usage of a leaf rules out this role, in the form of `violationsOf`. */
export function keyUsageProblem({ keyUsage, extendedKeyUsage }: Certificate, role: TlsRole): string | undefined {
  // Go ignores a leaf's key usage. Here the CA must at least have named the role: a key that is only for encrypting
  // mail may be held in escrow.
  if (keyUsage === undefined || keyUsage & KEY_USAGE.digitalSignature) return undefined;
  if (extendedKeyUsage?.includes(EXTENDED_KEY_USAGE[role])) return undefined;
  return `has neither the key usage digitalSignature nor the extended key usage ${role}Auth; reissue it with both`;
}

function applyRules(rules: readonly Rule[], chain: Chain, use: Use): readonly string[] {
  return chain.flatMap((certificate, depth) => {
    const link = { ...use, certificate, depth, chain, issuer: chain[depth + 1] };
    const problems = rules.flatMap((rule) => rule(link) ?? []);
    if (depth === 0) return problems;
    return problems.map((problem) => `depends on the CA ${quotedName(certificate.x509.subject)}, which ${problem}`);
  });
}

// ---- Go

function validity({ certificate: { x509 }, nowMs }: ChainLink): string | undefined {
  if (nowMs >= x509.validFromDate.getTime())
    return nowMs <= x509.validToDate.getTime() ? undefined : "has expired; renew it";
  return "is not valid yet; compare the clocks of both machines";
}

function purpose({ certificate, role, depth }: ChainLink): string | undefined {
  if (isUsableAs(certificate, role)) return undefined;
  return `is not valid for ${role} authentication${depth === 0 ? "" : `; reissue it with the extended key usage ${role}Auth`}`;
}

function permissionToSign({ certificate, depth, issuer }: ChainLink): string | undefined {
  if (depth === 0) return undefined;
  const { version, basicConstraints, keyUsage } = certificate;
  if (keyUsage !== undefined && !(keyUsage & KEY_USAGE.keyCertSign))
    return "lacks the key usage keyCertSign; reissue it with that usage";
  // A trusted certificate of X.509 version 1 can't have the flag.
  const isCa = basicConstraints?.isCa ?? (issuer === undefined && version < 3);
  return isCa ? undefined : "may not sign certificates; reissue it with basicConstraints=CA:TRUE";
}

function pathLength({ certificate, depth }: ChainLink): string | undefined {
  const allowed = certificate.basicConstraints?.pathLength;
  if (allowed === undefined || depth - 1 <= allowed) return undefined;
  return `allows ${allowed} CAs below it, not ${depth - 1}; reissue it with a higher pathlen`;
}

function algorithms({ certificate, issuer }: ChainLink): string | undefined {
  if (!hasSupportedKey(certificate))
    return "has an unsupported key; reissue it with RSA of 2048 to 8192 bits, ECDSA on P-256, P-384 or P-521, or Ed25519";
  if (issuer === undefined || hasSupportedSignature(certificate)) return undefined;
  return "has a weak or unsupported signature, such as SHA-1; reissue it with SHA-256";
}

function issuerEncoding({ certificate, issuer }: ChainLink): string | undefined {
  if (issuer === undefined || certificate.issuer.equals(issuer.subject)) return undefined;
  return "spells or encodes the name of its CA differently than the CA's certificate does; reissue it from that certificate";
}

function wellFormedNames({ certificate: { subject, alternativeNames } }: ChainLink): string | undefined {
  const attributes = elementsOf(subject).flatMap(({ content }) => elementsOf(content).flatMap(sequenceOf));
  const isMalformed = ({ tag, content }: Element): boolean => {
    if (tag === PRINTABLE_STRING) return /[^A-Za-z0-9 '()+,./:=?*&-]/.test(content.toString("latin1"));
    if (tag === NAME_TAG.ip) return content.length !== 4 && content.length !== 16;
    return isKnownName(tag) && content.some((byte) => byte >= 0x80);
  };
  if (![...attributes, ...alternativeNames].some(isMalformed)) return undefined;
  return "has a name with characters that its encoding doesn't allow; reissue it with a UTF-8 subject, and hosts in ASCII";
}

function knownExtensions({ certificate }: ChainLink): string | undefined {
  const { extensions } = certificate;
  if (new Set(extensions.map(({ oid }) => oid)).size < extensions.length)
    return "has a duplicate extension; reissue it";
  const unknown = extensions.find((extension) => extension.isCritical && !isUnderstood(extension, certificate));
  return unknown && `has the unsupported critical extension ${unknown.oid}; reissue it without that extension`;
}

function isUnderstood({ oid }: Extension, certificate: Certificate): boolean {
  if (oid === EXTENSION.subjectAltName) return certificate.alternativeNames.some(({ tag }) => isKnownName(tag));
  if (oid !== EXTENSION.nameConstraints) return Object.values<string>(EXTENSION).includes(oid);
  const { permitted, excluded } = nameConstraintsOf(certificate);
  return [...permitted, ...excluded].every(({ tag }) => isKnownName(tag));
}

function isKnownName(tag: number): boolean {
  return Object.values<number>(NAME_TAG).includes(tag);
}

function permittedNames({ certificate, depth, chain: [leaf] }: ChainLink): string | undefined {
  if (depth === 0 || meetsNameConstraints(leaf, nameConstraintsOf(certificate))) return undefined;
  return "has name constraints that rule out one of the certificate's names; reissue the certificate without it";
}

const ANY_POLICY = "2.5.29.32.0";
const REQUIRE_EXPLICIT_POLICY = 0x80;

/** Stricter than RFC 5280, section 6.1: all certificates must share one policy, and policy mappings are unsupported. */
function explicitPolicy({ certificate, issuer, chain }: ChainLink): string | undefined {
  const constraints = extensionOf(certificate, EXTENSION.policyConstraints);
  if (issuer === undefined || constraints === undefined) return undefined;
  if (!sequenceOf(constraints).some(({ tag }) => tag === REQUIRE_EXPLICIT_POLICY)) return undefined;
  const signed = chain.slice(0, -1);
  const isMapped = signed.some((one) => extensionOf(one, EXTENSION.policyMappings) !== undefined);
  const isShared = (policy: string): boolean =>
    policy !== ANY_POLICY && signed.every((one) => policiesOf(one).includes(policy));
  if (!isMapped && policiesOf(certificate).some(isShared)) return undefined;
  return "requires a certificate policy; reissue the certificates of the chain with a common policy";
}

function policiesOf(certificate: Certificate): readonly string[] {
  const policies = extensionOf(certificate, EXTENSION.certificatePolicies);
  return policies === undefined ? [] : sequenceOf(policies).map((policy) => oidOf(sequenceOf(policy)[0]));
}

// ---- OpenSSL

function keyLength({ certificate }: ChainLink): string | undefined {
  return hasShortKey(certificate) ? "has an RSA key of fewer than 2048 bits; reissue it with a longer key" : undefined;
}

/** A leaf in the CA file is exempt: the operator has chosen it for this use. */
function signingUsage({ certificate, depth, issuer, role }: ChainLink): string | undefined {
  return depth === 0 && issuer !== undefined ? keyUsageProblem(certificate, role) : undefined;
}

function nameConstraints({ certificate, depth }: ChainLink): string | undefined {
  if (depth === 0 || extensionOf(certificate, EXTENSION.nameConstraints) === undefined) return undefined;
  return "has name constraints that OpenSSL could not confirm; reissue the certificate with permitted names, key identifiers and the key usage digitalSignature";
}

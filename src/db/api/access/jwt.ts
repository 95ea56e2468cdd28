// JSON Web Tokens with etcd's claims, for clusters whose clients or other services verify tokens themselves.
//
// The key files outlive a cluster. After a restore, the auth revision starts again from the backup's, so an old token
// could look current. A token therefore also names the cluster that issued it. Tokens of other issuers lack that claim.

import { createHmac, createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import type { JWTPayload } from "jose";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { AuthReader, Principal, User } from "../../auth/index.ts";
import type { ApiHost } from "../host.ts";
import { JwtCache } from "./jwt-cache.ts";

export const JWT_ALGORITHMS = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "HS256",
  "HS384",
  "HS512",
  "EdDSA",
] as const;

/** A signature is valid only for one key and algorithm, so each set of options has its own cache. */
const caches = new WeakMap<JwtOptions, JwtCache>();
/** Caches `clusterClaim`, which every call needs. */
const clusterClaims = new WeakMap<Uint8Array, string>();

export interface JwtOptions {
  readonly algorithm: string;
  readonly ttlSeconds: number;
  /** Undefined if this member only verifies tokens and cannot issue them. */
  readonly signingKey: KeyObject | undefined;
  readonly verifyingKey: KeyObject;
}

/**
 * Parses the PEM files or, for HMAC algorithms, the secret. Throws Error if the keys are not a pair. See also
 * `validateJwtKeys`.
 */
export function parseJwtKeys(
  algorithm: string,
  {
    privateKey,
    publicKey,
  }: { readonly privateKey: Uint8Array | undefined; readonly publicKey: Uint8Array | undefined },
): Pick<JwtOptions, "signingKey" | "verifyingKey"> {
  if (algorithm.startsWith("HS")) {
    if (privateKey === undefined) throw new Error("this sign-method needs a secret: priv-key=FILE");
    const secret = createSecretKey(privateKey);
    return { signingKey: secret, verifyingKey: secret };
  }
  const signingKey = privateKey && createPrivateKey(Buffer.from(privateKey));
  const verifying = publicKey ?? privateKey;
  if (verifying === undefined) throw new Error("JWT needs a key: priv-key=FILE, or pub-key=FILE to only verify tokens");
  const verifyingKey = createPublicKey(Buffer.from(verifying));
  const isPair = signingKey === undefined || createPublicKey(signingKey).equals(verifyingKey);
  if (!isPair) throw new Error("pub-key and priv-key are not a pair");
  return { signingKey, verifyingKey };
}

/**
 * Signs and verifies a test token. Rejects with Error if the keys don't fit the algorithm: no user could sign in, not
 * even to turn authentication off. Without a signing key, the test token must fail on its signature alone.
 */
export async function validateJwtKeys({ algorithm, signingKey, verifyingKey }: JwtOptions): Promise<void> {
  const { errors, jwtVerify, SignJWT } = await import("jose");
  const header = { alg: algorithm };
  const unsigned = [JSON.stringify(header), "{}", "no signature"].map((part) =>
    Buffer.from(part).toString("base64url"),
  );
  try {
    const token = signingKey && (await new SignJWT().setProtectedHeader(header).sign(signingKey));
    await jwtVerify(token ?? unsigned.join("."), verifyingKey, { algorithms: [algorithm] });
  } catch (error) {
    if (signingKey === undefined && error instanceof errors.JWSSignatureVerificationFailed) return;
    const problem = `sign-method=${algorithm} needs ${describeRequiredKey(algorithm)}, but the key is ${describe(verifyingKey)}`;
    throw new Error(`${problem}; change the key or the sign-method`, { cause: error });
  }
}

function describeRequiredKey(algorithm: string): string {
  if (algorithm.startsWith("HS")) return "a secret that is not empty";
  if (algorithm.startsWith("ES")) return `an EC key on P-${algorithm === "ES512" ? 521 : algorithm.slice(2)}`;
  return algorithm === "EdDSA" ? "an Ed25519 key" : "an RSA key of at least 2048 bits";
}

function describe({ asymmetricKeyType: type, asymmetricKeyDetails: details, symmetricKeySize }: KeyObject): string {
  if (type === undefined) return `a secret of ${symmetricKeySize} bytes`;
  if (details?.modulusLength !== undefined) return `${type.toUpperCase()} of ${details.modulusLength} bits`;
  return details?.namedCurve === undefined ? type : `EC on ${details.namedCurve}`;
}

/** Issues a token for a user whose password has been verified. */
export async function issueJwt(
  { name }: Pick<User, "name">,
  { revision, tokenKey }: Pick<AuthReader, "revision" | "tokenKey">,
  { algorithm, ttlSeconds, signingKey }: JwtOptions,
  { clock, poolShare }: ApiHost,
): Promise<string> {
  if (signingKey === undefined) {
    throw new RpcError(
      "failed-precondition",
      "this member has no private key for tokens; authenticate with another member",
    );
  }
  const { SignJWT } = await import("jose");
  const token = new SignJWT({ username: name, revision, cluster: clusterClaim(tokenKey) })
    .setProtectedHeader({ alg: algorithm, typ: "JWT" })
    .setExpirationTime(Math.floor(clock.wallMs() / 1000) + ttlSeconds);
  return poolShare.run(() => token.sign(signingKey));
}

/**
 * Returns the token's user, or undefined if the token is invalid, from another cluster, or older than the user's
 * password.
 */
export async function verifyJwt(
  token: string,
  auth: Pick<AuthReader, "user" | "tokenKey">,
  options: JwtOptions,
  host: ApiHost,
): Promise<Principal | undefined> {
  const claims = cacheOf(options).claimsOf(token, host.clock.wallMs()) ?? (await verifySignature(token, options, host));
  if (claims === undefined) return undefined;
  // These checks are never cached, because users and the token key change.
  const { username, revision, cluster } = claims;
  if (cluster !== undefined && cluster !== clusterClaim(auth.tokenKey)) return undefined;
  const user = typeof username === "string" ? auth.user(username) : undefined;
  const isCurrent = user !== undefined && typeof revision === "number" && revision >= user.since;
  return isCurrent ? { name: user.name, since: user.since } : undefined;
}

/** Returns and caches the token's claims, if its signature is right and it is valid at this time. */
async function verifySignature(
  token: string,
  options: JwtOptions,
  { clock, poolShare }: ApiHost,
): Promise<JWTPayload | undefined> {
  const { algorithm, verifyingKey } = options;
  const { errors, jwtVerify } = await import("jose");
  try {
    const rules = () => ({ algorithms: [algorithm], requiredClaims: ["exp"], currentDate: new Date(clock.wallMs()) });
    const { payload } = await poolShare.run(() => jwtVerify(token, verifyingKey, rules()));
    cacheOf(options).add(token, payload);
    return payload;
  } catch (error) {
    if (error instanceof errors.JOSEError) return undefined;
    throw error;
  }
}

function cacheOf(options: JwtOptions): JwtCache {
  const cache = caches.get(options) ?? new JwtCache();
  caches.set(options, cache);
  return cache;
}

/**
 * Derives the cluster claim from the token key, which is unique to a cluster. The key is created when authentication is
 * enabled or, after a restore, at the first sign-in.
 */
function clusterClaim(tokenKey: Uint8Array): string {
  const claim =
    clusterClaims.get(tokenKey) ?? createHmac("sha256", tokenKey).update("cluster").digest("base64url").slice(0, 16);
  clusterClaims.set(tokenKey, claim);
  return claim;
}

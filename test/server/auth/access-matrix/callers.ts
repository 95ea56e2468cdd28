// The kinds of callers, and what each of them may do.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { decodeJwt, SignJWT, UnsecuredJWT } from "jose";
import type { CertifiedKey } from "../../../../src/server/certificates/index.ts";
import { CERTIFICATES, type GuardedCluster, TOKEN_TTL_SECONDS } from "./guarded-cluster.ts";
import type { Level } from "./requests.ts";
import { Stage } from "./secrets.ts";

export interface Caller {
  readonly name: string;
  readonly token?: string;
  /** A caller with a certificate uses TLS. */
  readonly certificate?: CertifiedKey;
  readonly has: Level;
  /** The last stage in which this caller was allowed to read all keys. */
  readonly permittedUntil: Stage;
}

const OUTSIDER = { has: "nothing", permittedUntil: Stage.beforeAuth } as const;
const DELETED = { has: "nothing", permittedUntil: Stage.afterAuth } as const;
const UNPERMITTED = { has: "user", permittedUntil: Stage.afterAuth } as const;
const ROOT = { has: "permission", permittedUntil: Stage.afterRevocation } as const;

export const ROOT_BY_CERTIFICATE: Caller = { ...ROOT, name: "root's certificate", certificate: CERTIFICATES.root };

/** Returns root with a fresh token, which differs from the expired token only in its age. */
export async function rootByToken(cluster: GuardedCluster): Promise<Caller> {
  return { ...ROOT, name: "root", token: await rootToken(cluster, { ageSeconds: 0 }) };
}

/** Root's token from the cluster whose backup was restored. */
export function formerRoot({ history }: GuardedCluster): Caller {
  return { ...OUTSIDER, name: "root of the former cluster", token: history.tokens.root };
}

/**
 * Returns the callers that must not read any secret. Callers without a token are independent of the token type, so they
 * are tested only with simple tokens.
 */
export async function refusedCallers(cluster: GuardedCluster): Promise<readonly Caller[]> {
  const { root, beforeRotation, deleted, unpermitted } = cluster.history.tokens;
  const common = [
    { ...OUTSIDER, name: "expired token", token: await rootToken(cluster, { ageSeconds: 2 * TOKEN_TTL_SECONDS }) },
    { ...DELETED, name: "deleted user", token: deleted },
  ];
  if (cluster.tokenKind === "jwt")
    return [
      { ...OUTSIDER, name: "unsigned token", token: new UnsecuredJWT(decodeJwt(root)).encode() },
      { ...OUTSIDER, name: "token from before the key was replaced", token: beforeRotation },
      ...common,
    ];
  return [
    { ...OUTSIDER, name: "no credentials" },
    { ...OUTSIDER, name: "token signed with a replaced key", token: resigned(root, cluster.tokenKeys[0]) },
    ...common,
    { ...UNPERMITTED, name: "unpermitted user", token: unpermitted },
    { ...OUTSIDER, name: "certificate of no user", has: "certificate", certificate: CERTIFICATES.stranger },
    { ...UNPERMITTED, name: "certificate of an unpermitted user", certificate: CERTIFICATES.unpermitted },
  ];
}

/** Root's token as if it had been issued `ageSeconds` ago, so that the test needn't wait for it to expire. */
async function rootToken(cluster: GuardedCluster, { ageSeconds }: { readonly ageSeconds: number }): Promise<string> {
  const { root } = cluster.history.tokens;
  const issuedMs = Date.now() - 1000 * ageSeconds;
  if (cluster.tokenKind === "simple")
    return resigned(root.split(".").with(2, String(issuedMs)).join("."), cluster.tokenKeys.at(-1));
  const jwt = new SignJWT(decodeJwt(root)).setProtectedHeader({ alg: "HS256" });
  return jwt.setExpirationTime(new Date(issuedMs + 1000 * TOKEN_TTL_SECONDS)).sign(Buffer.from(cluster.jwtKey));
}

/** A simple token (src/db/api/access/tokens.ts) with its signature replaced by that of `key`. */
function resigned(token: string, key: Uint8Array | undefined): string {
  assert.ok(key !== undefined, "the log has a token key");
  const claim = token.slice(0, token.lastIndexOf("."));
  return `${claim}.${createHmac("sha256", key).update(claim).digest("base64url")}`;
}

// The principal of a call: the user named by its token or, without a token, by its certificate.

import { type AuthReader, NO_SUCH_USER, type Principal } from "../../auth/index.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import type { ApiOptions } from "../options.ts";
import type { Call } from "../service.ts";
import { verifyJwt } from "./jwt.ts";
import { verifyToken } from "./tokens.ts";

/** The part of a call that identifies its user, and its memory for the results of commands. */
export type Caller = Pick<Call, "principal" | "metadata" | "certificateUser" | "memory">;

export interface CallerOptions extends Pick<ApiOptions, "jwt" | "tokenExpiry"> {
  readonly member: Member;
  readonly host: ApiHost;
}

/** The principal for a token that is forged or has expired. No user has an empty name. */
export const INVALID_TOKEN: Principal = { name: "", since: 1 };

/**
 * Verifies the caller's token or looks up the user of its certificate. Returns undefined if the caller has neither. A
 * stale principal is detected later, by the permission check.
 */
export async function identify(caller: Caller, options: CallerOptions): Promise<Principal | undefined> {
  const { member, host, jwt, tokenExpiry } = options;
  const token = tokenOf(caller);
  if (token === undefined) return certificatePrincipal(caller, member.auth);
  const holder =
    jwt === undefined
      ? verifyToken(token, member, { expiry: tokenExpiry, nowMs: host.clock.wallMs() })
      : await verifyJwt(token, member.auth, jwt, host);
  return holder ?? INVALID_TOKEN;
}

/**
 * Returns the current principal of a call that may have started before the users changed. A principal from a token is
 * returned unchanged, and may be stale. A principal from a certificate is looked up again, because a certificate stays
 * valid after a password or token key change, and may predate its user.
 */
export function currentPrincipal(caller: Caller, auth: AuthReader): Principal | undefined {
  const { principal } = caller;
  if (!auth.isEnabled || principal === "cluster") return principal;
  const isCurrent = principal !== undefined && auth.user(principal.name)?.since === principal.since;
  return isCurrent || tokenOf(caller) !== undefined ? principal : (certificatePrincipal(caller, auth) ?? principal);
}

/** Whether the caller presents a valid certificate, and no token that overrides it. */
export function usesCertificate(caller: Caller): boolean {
  return tokenOf(caller) === undefined && caller.certificateUser?.() !== undefined;
}

export function tokenOf(caller: Caller): string | undefined {
  return (caller.metadata("token") ?? caller.metadata("authorization"))?.replace(/^Bearer /i, "");
}

function certificatePrincipal(caller: Caller, auth: AuthReader): Principal | undefined {
  const name = caller.certificateUser?.();
  return name === undefined ? undefined : { name, since: auth.user(name)?.since ?? NO_SUCH_USER };
}

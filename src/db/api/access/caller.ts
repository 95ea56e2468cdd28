// The user of a call: the holder of its token or, without a token, of its certificate.
import { type AuthState, NO_SUCH_USER, type Signer } from "../../auth/index.ts";
import type { Member } from "../member.ts";
import type { ApiOptions } from "../options.ts";
import type { Call } from "../service.ts";
import { holderOfJwt } from "./jwt.ts";
import { holderOf } from "./tokens.ts";

/** The part of a call that identifies its user. */
export type Caller = Pick<Call, "signer" | "metadata" | "certificateUser">;

export interface CallerOptions extends Pick<ApiOptions, "jwt" | "tokenExpiry"> {
  readonly member: Member;
}

/** The signer for a token that is forged or has expired. No user has an empty name. */
export const INVALID_TOKEN: Signer = { name: "", since: 1 };

/** Verifies the caller's token or looks up its certificate; undefined: it has neither. Whether the user is current is checked with the permission. */
export async function identify(caller: Caller, options: CallerOptions): Promise<Signer | undefined> {
  const { member, jwt, tokenExpiry } = options;
  const token = tokenOf(caller);
  if (token === undefined) return holderOfCertificate(caller, member.auth);
  const holder = jwt === undefined ? holderOf(token, member, tokenExpiry) : await holderOfJwt(token, member.auth, jwt);
  return holder ?? INVALID_TOKEN;
}

/**
 * The signer of a call that may have begun before the users changed. A token stays what it was then. A certificate outlives a new password and a
 * new key for tokens, and may be older than its user.
 */
export function currentSigner(caller: Caller, auth: AuthState): Signer | undefined {
  const { signer } = caller;
  if (!auth.isEnabled || signer === "cluster") return signer;
  const isCurrent = signer !== undefined && auth.user(signer.name)?.since === signer.since;
  return isCurrent || tokenOf(caller) !== undefined ? signer : (holderOfCertificate(caller, auth) ?? signer);
}

/** Whether the caller shows a valid certificate, and no token that overrides it. */
export function isByCertificate(caller: Caller): boolean {
  return tokenOf(caller) === undefined && caller.certificateUser?.() !== undefined;
}

function tokenOf(caller: Caller): string | undefined {
  return (caller.metadata("token") ?? caller.metadata("authorization"))?.replace(/^Bearer /i, "");
}

function holderOfCertificate(caller: Caller, auth: AuthState): Signer | undefined {
  const name = caller.certificateUser?.();
  return name === undefined ? undefined : { name, since: auth.user(name)?.since ?? NO_SUCH_USER };
}

// Finds out who calls, once authentication is on, and whether the caller may make this call at all (needs.ts).
import { type Access, type AuthRefusal, NO_SUCH_USER, readOf, type Signer } from "../auth/index.ts";
import { requireCaughtUp } from "./admission.ts";
import { holderOfJwt } from "./jwt.ts";
import type { Member } from "./member.ts";
import { type Need, needOf } from "./needs.ts";
import type { ApiOptions } from "./options.ts";
import { Health } from "./proto/index.ts";
import { type RpcCode, RpcError } from "./rpc-error.ts";
import type { BoundMethod, Call } from "./service.ts";
import { holderOf } from "./tokens.ts";

const REFUSALS: Readonly<Record<AuthRefusal, readonly [code: RpcCode, text: string]>> = {
  "root-user-missing": ["failed-precondition", "etcdserver: root user does not exist"],
  "root-role-missing": ["failed-precondition", "etcdserver: root user does not have root role"],
  "user-exists": ["failed-precondition", "etcdserver: user name already exists"],
  "user-not-found": ["failed-precondition", "etcdserver: user name not found"],
  "role-exists": ["failed-precondition", "etcdserver: role name already exists"],
  "role-not-found": ["failed-precondition", "etcdserver: role name not found"],
  "role-not-granted": ["failed-precondition", "etcdserver: role is not granted to the user"],
  "permission-not-granted": ["failed-precondition", "etcdserver: permission is not granted to the role"],
  "root-is-needed": ["invalid-argument", "etcdserver: invalid auth management"],
  "not-signed-in": ["invalid-argument", "etcdserver: user name is empty"],
  "signature-old": ["unauthenticated", "etcdserver: invalid auth token"],
  "permission-denied": ["permission-denied", "etcdserver: permission denied"],
};

export function authError(refusal: AuthRefusal): RpcError {
  const [code, text] = REFUSALS[refusal];
  return new RpcError(code, text);
}

export function isAuthRefusal(reason: string): reason is AuthRefusal {
  return Object.hasOwn(REFUSALS, reason);
}

/**
 * Why the caller may not watch these keys, as etcd's clients read it in the response; undefined: it may. A permission that this member knows is
 * enough, although it may have been revoked: a watch needs no majority, shows no more than a serializable read, and ends when the member applies the
 * revocation, before anything that was written later.
 */
export async function refusalOfWatch(
  member: Member,
  call: Call,
  request: Parameters<typeof readOf>[0],
): Promise<string | undefined> {
  const signer = signerOfStream(call, member.auth);
  if (member.auth.refusalOf(signer, readOf(request)) === undefined) return undefined;
  await member.linearize(); // this member may not have heard of the permission yet
  const refusal = member.auth.refusalOf(signer, readOf(request));
  return refusal && watchRefusalText(refusal);
}

/** Who has opened a stream. It may be older than the password of a certificate's user, which doesn't matter, or than the user. */
export function signerOfStream(call: Call, auth: Member["auth"]): Signer | undefined {
  return tokenOf(call) === undefined ? holderOfCertificate(call, auth) : call.signer;
}

export function watchRefusalText(refusal: AuthRefusal): string {
  const { code, message } = authError(refusal);
  const name = code.replace(/(?:^|-)(.)/g, (_, letter: string) => letter.toUpperCase());
  return `rpc error: code = ${name} desc = ${message}`;
}

/** Throws RpcError if the caller may not do this with keys. Call it when the member has applied what the answer must reflect. */
export function requirePermission(member: Member, { signer }: Pick<Call, "signer">, accesses: Iterable<Access>): void {
  const refusal = member.auth.refusalOf(signer, accesses);
  if (refusal !== undefined) throw authError(refusal);
}

interface AuthorizationOptions extends Pick<ApiOptions, "jwt"> {
  readonly member: Member;
}

/** Stands for who brings a token that this cluster didn't sign: no user has no name. */
const FORGED: Signer = { name: "", since: 1 };

/** The method, open only to those who have what it needs. */
export function authorized(method: BoundMethod, options: AuthorizationOptions): BoundMethod {
  const { member } = options;
  const need = needOf(method);
  // Also without users, so that the first call of a new service shows that its entry is missing.
  if (need === undefined) return { ...method, handle: () => Promise.reject(authError("permission-denied")) };
  if (method.service === Health.typeName) return method; // probes always answer
  switch (method.kind) {
    case "unary": {
      // Without users this costs nothing: the handler runs in the same turn.
      const handle: typeof method.handle = (request, call) =>
        isOpen(member)
          ? method.handle(request, call)
          : authorize(call, need, options).then(() => method.handle(request, call));
      return { ...method, handle };
    }
    case "server_stream": {
      const handle: typeof method.handle = async (request, responses, call) => {
        if (!isOpen(member)) await authorize(call, need, options);
        return method.handle(request, responses, call);
      };
      return { ...method, handle };
    }
    default: {
      const handle: typeof method.handle = async (requests, responses, call) => {
        if (!isOpen(member)) await authorize(call, need, options);
        return method.handle(requests, responses, call);
      };
      return { ...method, handle };
    }
  }
}

/** With users, authentication may be on already, and this member not have heard of it. */
function isOpen({ isCatchingUp, auth }: Member): boolean {
  return !isCatchingUp && !auth.isEnabled && auth.users.length === 0;
}

/** For what is served beside the API: rejects with RpcError if there are users, and these headers are of none. */
export async function requireUser(
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
  options: AuthorizationOptions,
): Promise<void> {
  const { member } = options;
  if (isOpen(member)) return;
  const metadata = (name: string): string | undefined => headers[name]?.toString();
  const call: Call = { requestBytes: 0, metadata, onCancel: () => undefined };
  if (member.leader !== 0n || member.isCatchingUp) return authorize(call, "user", options);
  // Nothing newer can be learned now: a refusal must not wait until that has taken too long.
  const signer = await signerOf(call, options);
  const refusal = member.auth.refusalOf(signer, []);
  if (refusal !== undefined) throw authError(refusal);
}

async function authorize(call: Call, need: Need, options: AuthorizationOptions): Promise<void> {
  const { member } = options;
  if (member.isCatchingUp) await requireCaughtUp(member, call);
  const refusalNow = async (): Promise<AuthRefusal | undefined> => {
    const signer = await signerOf(call, options);
    call.signer = signer;
    if (need === "nothing") return undefined;
    if (need === "user or certificate" && signer !== undefined && tokenOf(call) === undefined) return undefined;
    return need === "user" || need === "user or certificate"
      ? member.auth.refusalOf(signer, [])
      : member.auth.refusalOfRootWork(signer);
  };
  // Only what root does needs the newest state here; all else is checked again where it happens.
  if (need === "root") await member.linearize();
  // Without a majority a member can still be saved.
  if (need === "root of this member" && member.leader !== 0n) await member.linearize().catch(() => undefined);
  if ((await refusalNow()) === undefined) return;
  await member.linearize(); // this member may not have heard of the user yet
  const refusal = await refusalNow();
  if (refusal !== undefined) throw authError(refusal);
}

/** Who has signed the call; undefined: nobody. Whether that still counts is checked with the permission. */
async function signerOf(call: Call, { member: { auth }, jwt }: AuthorizationOptions): Promise<Signer | undefined> {
  const token = tokenOf(call);
  if (token === undefined) return holderOfCertificate(call, auth);
  return (jwt === undefined ? holderOf(token, auth) : await holderOfJwt(token, auth, jwt)) ?? FORGED;
}

function tokenOf(call: Call): string | undefined {
  return (call.metadata("token") ?? call.metadata("authorization"))?.replace(/^Bearer /i, "");
}

function holderOfCertificate(call: Call, auth: Member["auth"]): Signer | undefined {
  const name = call.certificateUser?.();
  return name === undefined ? undefined : { name, since: auth.user(name)?.since ?? NO_SUCH_USER };
}

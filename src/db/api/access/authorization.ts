// Checks each call against its method's authorization requirement (methods.ts) when authentication is enabled.
//
// Users can change during every `await`: root may revoke ann's role while her Range waits for a read index. The check
// before a handler is therefore only a first filter. A command is checked again when it is applied, and a read handler
// calls `requirePermission` or `requireAuth` in the same event loop iteration as the read.

import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import { Election, Health, Lease, Lock } from "../../../protocol/etcd/proto/index.ts";
import type { Access, AuthRefusal, Principal } from "../../auth/index.ts";
import { clientProfileOf } from "../client-profile.ts";
import { tooManyFieldsError } from "../field-limit.ts";
import type { Member } from "../member.ts";
import { type AuthRequirement, methodPropertiesOf } from "../methods.ts";
import { firstCatchUpError } from "../rejection.ts";
import { type BoundMethod, type Call, unlessCancelled } from "../service.ts";
import {
  type Caller,
  type CallerOptions,
  currentPrincipal,
  INVALID_TOKEN,
  identify,
  tokenOf,
  usesCertificate,
} from "./caller.ts";

const REFUSALS: Readonly<Record<AuthRefusal, readonly [code: RpcCode, text: string]>> = {
  "not-enabled": ["failed-precondition", "etcdserver: authentication is not enabled"],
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
  "principal-stale": ["unauthenticated", "etcdserver: invalid auth token"],
  "permission-denied": ["permission-denied", "etcdserver: permission denied"],
};

export function authError(refusal: AuthRefusal): RpcError {
  const [code, text] = REFUSALS[refusal];
  return new RpcError(code, text);
}

export function isAuthRefusal(reason: string): reason is AuthRefusal {
  return Object.hasOwn(REFUSALS, reason);
}

/** Whether a call failed because its caller is not signed in, or lacks a permission. */
export function isDenial(error: unknown): boolean {
  const denials: readonly AuthRefusal[] = ["not-signed-in", "principal-stale", "permission-denied"];
  return error instanceof RpcError && denials.some((refusal) => REFUSALS[refusal][1] === error.message);
}

export function watchRefusalText(refusal: AuthRefusal): string {
  const { code, message } = authError(refusal);
  const name = code.replace(/(?:^|-)(.)/g, (_, letter: string) => letter.toUpperCase());
  return `rpc error: code = ${name} desc = ${message}`;
}

/** Throws RpcError unless the caller may access these keys. */
export function requirePermission({ auth }: Member, caller: Caller, accesses: Iterable<Access>): void {
  const refusal = auth.refusalOf(currentPrincipal(caller, auth), accesses);
  if (refusal !== undefined) throw authError(refusal);
}

/** Throws RpcError unless the caller meets the requirement, according to the users that this member has applied. */
export function requireAuth(member: Member, caller: Caller, requirement: AuthRequirement): void {
  const refusal = checkRequirement(member, caller, requirement);
  if (refusal !== undefined) throw authError(refusal);
}

/**
 * Authorizes one request on a stream, such as a new watcher. Returns undefined if the request is permitted. The token
 * is verified again, because it may have expired since the stream was opened. A permission in this member's local state
 * is sufficient, so a watch needs no quorum.
 */
export async function authorizeStreamRequest(
  call: Call,
  accesses: readonly Access[],
  options: CallerOptions,
): Promise<AuthRefusal | undefined> {
  const { member } = options;
  return recheckIfDenied(member, async () => {
    const principal = await identify(call, options);
    // As in etcd, running watchers outlive an expired token.
    if (principal !== INVALID_TOKEN) call.principal = principal;
    return member.auth.refusalOf(principal, accesses);
  });
}

/** Wraps a method so that it serves only callers that meet its requirement. */
export function withAuthorization(method: BoundMethod, options: CallerOptions): BoundMethod {
  const requirement = methodPropertiesOf(method)?.auth;
  // Denied even without users, so that the first call of a new service reveals its missing entry.
  if (requirement === undefined) return { ...method, handle: () => Promise.reject(authError("permission-denied")) };
  const isProbe = method.service === Health.typeName; // served in every state of the member
  const checkCaller = (call: Call): Promise<void> => authorizeWideRequest(call, requirement, options);
  return { ...(isProbe ? method : withRequirement(method, requirement, options)), checkCaller };
}

function withRequirement(method: BoundMethod, requirement: AuthRequirement, options: CallerOptions): BoundMethod {
  const { member } = options;
  // "Root of this member" calls bypass the log, so no later check would correct a member that hasn't applied the first
  // user yet.
  const canSkipCheck = (): boolean => requirement !== "root of this member" && canSkipAuth(member);
  // A stream cannot be repeated. Lease renewals need not wait, because each one verifies the token again.
  const mustCatchUp = (call: Call): boolean => method.service !== Lease.typeName && mayLagBehindEnabling(member, call);
  switch (method.kind) {
    case "unary": {
      // Fast path: if there are no users, the handler runs synchronously.
      const attempt: typeof method.handle = (request, call) =>
        canSkipCheck()
          ? method.handle(request, call)
          : authorize(call, requirement, options).then(() => method.handle(request, call));
      // A lock or a campaign can be denied after it has joined the queue, and would then wait for its own key. So it
      // cannot be repeated, and catches up first. It needs a leader in any case.
      const isQueued = method.service === Lock.typeName || method.service === Election.typeName;
      const handle: typeof method.handle = (request, call) => {
        if (!mayLagBehindEnabling(member, call)) return attempt(request, call);
        if (isQueued) return unlessCancelled(call, member.linearize()).then(() => attempt(request, call));
        return repeatOnceEnabled(member, call, () => attempt(request, call));
      };
      return { ...method, handle };
    }
    case "server_stream": {
      const handle: typeof method.handle = async (request, responses, call) => {
        if (mustCatchUp(call)) await unlessCancelled(call, linearizeIfPossible(member));
        if (!canSkipCheck()) await authorize(call, requirement, options);
        return method.handle(request, responses, call);
      };
      return { ...method, handle };
    }
    default: {
      const handle: typeof method.handle = async (requests, responses, call) => {
        if (mustCatchUp(call)) await unlessCancelled(call, linearizeIfPossible(member));
        if (!canSkipCheck()) await authorize(call, requirement, options);
        return method.handle(requests, responses, call);
      };
      return { ...method, handle };
    }
  }
}

/**
 * Whether a call has a token while authentication is disabled on this member. Either the client has kept its token
 * after `auth disable`, or this member lags behind `auth enable`, and cannot verify the token yet.
 */
function mayLagBehindEnabling(member: Member, call: Call): boolean {
  return !member.auth.isEnabled && tokenOf(call) !== undefined;
}

/**
 * Runs a call, and repeats it if it was denied, without effect, because this member lagged behind `auth enable`.
 * Catching up first would delay every call of a client that keeps its token after `auth disable`.
 */
async function repeatOnceEnabled<Result>(
  member: Member,
  call: Call,
  attempt: () => Result | Promise<Result>,
): Promise<Result> {
  try {
    return await attempt();
  } catch (error) {
    if (!member.auth.isEnabled || !isDenial(error)) throw error;
    return unlessCancelled(call, Promise.resolve()).then(attempt);
  }
}

/**
 * Authenticates a request outside the API. Resolves with its user, if any; rejects with RpcError if a user is required
 * and missing.
 */
export async function requireUser(
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
  options: CallerOptions,
): Promise<Principal | undefined> {
  const { member } = options;
  if (member.availability.awaits === "authentication")
    throw new RpcError("unavailable", "the cluster has yet to elect its first leader, and to enable authentication");
  if (canSkipAuth(member)) return undefined;
  const metadata = (name: string): string | undefined => headers[name]?.toString();
  const call: Call = { requestBytes: 0, metadata, onCancel: () => undefined };
  if (member.leader !== 0n || member.isCatchingUp) return authorize(call, "user", options).then(() => call.principal);
  // Without a leader, `linearize` would only delay the rejection until its timeout.
  const principal = await identify(call, options);
  const refusal = member.auth.refusalOf(principal, []);
  if (refusal !== undefined) throw authError(refusal);
  return principal;
}

/**
 * Whether calls can skip authorization. Once users exist, the cluster may have enabled authentication in an entry that
 * this member has not applied yet.
 */
function canSkipAuth({ isCatchingUp, auth }: Member): boolean {
  return !isCatchingUp && !auth.isEnabled && auth.users.length === 0;
}

async function authorize(call: Call, requirement: AuthRequirement, options: CallerOptions): Promise<void> {
  const { member } = options;
  // Wide requests (those with very many fields) and requests outside the API have not passed admission control.
  if (member.isCatchingUp) await unlessCancelled(call, member.awaitCatchUp());
  if (member.isCatchingUp) throw firstCatchUpError(clientProfileOf(call), { hasLeader: member.leader !== 0n });
  // Only root's calls need the latest state here. All others are checked again where they read or write.
  if (requirement === "root") await member.linearize();
  if (requirement === "root of this member") await linearizeIfPossible(member);
  const refusal = await recheckIfDenied(member, async () => {
    call.principal = await identify(call, options);
    return checkRequirement(member, call, requirement);
  });
  if (refusal !== undefined) throw authError(refusal);
}

/** Implements BoundMethod.checkCaller. A wide request requires authentication even if its method does not. */
async function authorizeWideRequest(call: Call, requirement: AuthRequirement, options: CallerOptions): Promise<void> {
  if (canSkipAuth(options.member)) return;
  if (requirement !== "nothing") return authorize(call, requirement, options);
  await authorize(call, "user or certificate", options).catch((error: unknown) => {
    throw error instanceof RpcError && error.code === "invalid-argument" ? tooManyFieldsError() : error;
  });
}

/**
 * Runs `check`, and repeats it against the latest state if it fails, because this member may not have applied the user
 * or the permission yet.
 */
async function recheckIfDenied(
  member: Member,
  check: () => Promise<AuthRefusal | undefined>,
): Promise<AuthRefusal | undefined> {
  if ((await check()) === undefined) return undefined;
  await member.linearize();
  return check();
}

function checkRequirement({ auth }: Member, caller: Caller, requirement: AuthRequirement): AuthRefusal | undefined {
  if (requirement === "nothing" || (requirement === "user or certificate" && usesCertificate(caller))) return undefined;
  const principal = currentPrincipal(caller, auth);
  return requirement === "user" || requirement === "user or certificate"
    ? auth.refusalOf(principal, [])
    : auth.refusalUnlessRoot(principal);
}

/** Waits for the latest state unless there is no leader, so that backups and watches work without a quorum. */
async function linearizeIfPossible(member: Member): Promise<void> {
  if (member.leader === 0n) return;
  const leaderLost = Promise.withResolvers<void>();
  const stopListening = member.onLeaderChange((leader) => {
    if (leader === 0n) leaderLost.resolve();
  });
  await Promise.race([member.linearize().catch(() => undefined), leaderLost.promise]);
  stopListening();
}

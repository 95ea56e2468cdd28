// Runs an auth sequence on two servers and reports the first difference. `left` is etcd 3.4.23, whose responses are
// corrected for known bugs.
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { AnyMessage, Message } from "../../support/wire/messages.ts";
import { AuthOracle, expectedFor } from "./auth-oracle.ts";
import {
  type Difference,
  isSame,
  type Pair,
  prepare,
  type SequenceResult,
  SHRINKING_TIMEOUT_MS,
  WATCH_TIMEOUT_MS,
} from "./compare.ts";
import { isAmbiguousValidationError } from "./exceptions.ts";
import type { Call, Operation } from "./operations.ts";
import { ADMIN, BY_ADMIN, type Side, type WatchTranscript } from "./side.ts";

/** How long to wait at the end of a sequence, in case unexpected watch events are still in flight. */
const SILENCE_MS = 50;
/** The responses of these RPCs are specific to the server process, so only their errors are compared. */
const OWN_ANSWERS: ReadonlySet<string> = new Set(["MemberList", "Status", "Alarm"]);

/** A watcher with a separate stream on each server. */
interface Watcher {
  readonly request: Message<"WatchCreateRequest">;
  /** The caller's token for the left server. It was not sent if authentication was disabled at the time. */
  readonly token: string | undefined;
  readonly left: WatchTranscript;
  readonly right: WatchTranscript;
}

/** Runs `operations` on both servers, from an empty store without users. */
export async function runUserSequence(
  pair: Pair,
  operations: readonly Operation[],
  { isShrinking = false } = {},
): Promise<SequenceResult> {
  await Promise.all([forgetUsers(pair.left), forgetUsers(pair.right)]);
  await prepare(pair);
  const run = new UserRun(pair, isShrinking ? SHRINKING_TIMEOUT_MS : WATCH_TIMEOUT_MS);
  try {
    for (const [at, operation] of operations.entries()) {
      const difference = await run.step(operation, at);
      if (difference !== undefined) return { difference, answers: run.answers };
    }
    return { difference: await run.finish(operations.length - 1), answers: run.answers };
  } finally {
    run.close();
  }
}

/** Disables authentication, and deletes all roles and all users except the tester's administrator. */
async function forgetUsers(side: Side): Promise<void> {
  await side.recover();
  await side.disableAuth();
  const { users = [] } = await side.mustCall("UserList", {});
  const { roles = [] } = await side.mustCall("RoleList", {});
  for (const name of users) if (name !== ADMIN.name) await side.mustCall("UserDelete", { name });
  for (const role of roles) await side.mustCall("RoleDelete", { role });
  if (users.includes(ADMIN.name)) return;
  await side.mustCall("UserAdd", ADMIN);
}

async function makeRoot(side: Side): Promise<void> {
  await side.mustCall("UserGrantRole", { user: ADMIN.name, role: "root" });
}

class UserRun {
  readonly #pair: Pair;
  readonly #oracle: AuthOracle;
  readonly #timeoutMs: number;
  #answers = 0;
  #isEnabled = false;
  #watchers: readonly Watcher[] = [];

  constructor(pair: Pair, timeoutMs: number) {
    this.#pair = pair;
    this.#oracle = new AuthOracle(pair.left);
    this.#timeoutMs = timeoutMs;
  }

  get answers(): number {
    return this.#answers;
  }

  async step(operation: Operation, at: number): Promise<Difference | undefined> {
    if (operation.kind === "raw") throw new Error("sequences about users have no raw bytes");
    if (operation.kind === "watch") return this.#watch(operation, at);
    if (this.#pair.left.compactsAtRecreation(operation)) return undefined;
    const changesUsers = /^(User|Role|Auth[ED])/.test(operation.rpc);
    // Auth changes and compactions can discard undelivered events, so compare the watchers first.
    const early = changesUsers || operation.rpc === "Compact" ? await this.#compareWatchers(at) : undefined;
    if (early !== undefined) return early;
    const difference = await this.#call(operation, at);
    return difference ?? (changesUsers ? this.#cancelUnauthorizedWatchers(at) : undefined);
  }

  async finish(at: number): Promise<Difference | undefined> {
    await delay(SILENCE_MS);
    const watched = await this.#compareWatchers(at);
    if (watched !== undefined) return watched;
    const { users = [] } = await this.#pair.left.mustCall("UserList", {}, this.#admin);
    const { roles = [] } = await this.#pair.left.mustCall("RoleList", {}, this.#admin);
    const look: readonly Call[] = [
      { kind: "call", rpc: "Range", request: { key: "\0", range_end: "\0" } },
      { kind: "call", rpc: "LeaseLeases", request: {} },
      { kind: "call", rpc: "UserList", request: {} },
      { kind: "call", rpc: "RoleList", request: {} },
      ...users.map((name): Call => ({ kind: "call", rpc: "UserGet", request: { name } })),
      ...roles.map((role): Call => ({ kind: "call", rpc: "RoleGet", request: { role } })),
    ];
    for (const call of look) {
      const [left, right] = await this.#both((side) => side.run({ ...call, ...(this.#admin && { by: this.#admin }) }));
      const difference = this.#compare({ at, what: `at the end: ${call.rpc}`, left: expectedFor(call, left), right });
      if (difference !== undefined) return difference;
    }
    return undefined;
  }

  close(): void {
    for (const { left, right } of this.#watchers) {
      left.close();
      right.close();
    }
    this.#watchers = [];
  }

  /** The administrator as a caller, or undefined while authentication is disabled. */
  get #admin(): typeof BY_ADMIN | undefined {
    return this.#isEnabled ? BY_ADMIN : undefined;
  }

  /**
   * Omits the token while authentication is disabled: etcd 3.4.23 would reject it, whereas newer releases ignore it.
   */
  #leftTokenOf({ by }: Exclude<Operation, { kind: "raw" }>): string | undefined {
    return this.#isEnabled ? this.#pair.left.tokenOf(by) : undefined;
  }

  /**
   * Returns the oracle's expected error. While authentication is disabled, only invalid permissions need the oracle.
   */
  async #refusalOf(...asked: Parameters<AuthOracle["refusalOf"]>): ReturnType<AuthOracle["refusalOf"]> {
    const [operation] = asked;
    const isOpen = !this.#isEnabled && !(operation.kind === "call" && operation.rpc === "RoleGrantPermission");
    return isOpen ? undefined : this.#oracle.refusalOf(...asked);
  }

  async #call(call: Call, at: number): Promise<Difference | undefined> {
    const { left: etcd, right: ours } = this.#pair;
    const token = this.#leftTokenOf(call);
    const refusal = await this.#refusalOf(call, token);
    if (refusal === undefined && call.rpc === "RoleGrantPermission") await this.#forgetPermission(call, token);
    // Deleting the root role also revokes it from the administrator, so grant it again.
    if (call.rpc === "AuthEnable" && !this.#isEnabled) await this.#both(makeRoot);
    const [said, right] = await Promise.all([refusal ?? etcd.run(call, { token }), ours.run(call)]);
    const left = expectedFor(call, said);
    const isDone = left["failure"] === undefined;
    if (isDone && call.rpc === "AuthEnable" && !this.#isEnabled) {
      this.#isEnabled = true;
      await this.#both((side) => side.run({ kind: "call", rpc: "Authenticate", request: ADMIN }));
    }
    if (isDone && call.rpc === "AuthDisable") {
      this.close(); // the watchers' tokens are now invalid, so etcd can no longer check their permissions
      this.#isEnabled = false;
    }
    if (OWN_ANSWERS.has(call.rpc) && isDone && right["failure"] === undefined) return undefined;
    const difference = this.#compare({ at, what: "response", left, right });
    if (difference === undefined || isAmbiguousValidationError(call, [left, right])) return undefined;
    return (await this.#isInvalidAndUnauthenticated(difference, token)) ? undefined : difference;
  }

  /**
   * For an invalid request from an unauthenticated caller, etcd reports the validation error, whereas Keelson reports
   * the authentication error. Returns whether the difference is of that kind.
   */
  async #isInvalidAndUnauthenticated({ left, right }: Difference, token: string | undefined): Promise<boolean> {
    if (!this.#isEnabled || !String(left["failure"]).startsWith("code 3: ")) return false;
    return isDeepStrictEqual(right, await this.#oracle.refusalOfToken(token));
  }

  /**
   * Works around an etcd bug by revoking a permission before it is granted again. etcd updates a permission's type only
   * if it is the first permission with that start key. Otherwise, it adds a duplicate and the old access remains.
   */
  async #forgetPermission(
    { request: { name = "", perm = {} } }: Extract<Call, { rpc: "RoleGrantPermission" }>,
    token: string | undefined,
  ): Promise<void> {
    const { left: etcd } = this.#pair;
    const mayGrant = await etcd.run({ kind: "call", rpc: "UserList", request: {} }, { token });
    if (mayGrant["failure"] !== undefined) return;
    const { key = "", range_end } = perm;
    const request = { role: name, key, ...(range_end !== undefined && { range_end }) };
    await etcd.run({ kind: "call", rpc: "RoleRevokePermission", request }, { token });
  }

  async #watch(operation: Extract<Operation, { kind: "watch" }>, at: number): Promise<Difference | undefined> {
    const request = operation.request.create_request;
    if (request === undefined) return undefined; // the field was removed by shrinking
    const token = this.#leftTokenOf(operation);
    const refusal = await this.#refusalOf(operation, token);
    const { left: etcd, right: ours } = this.#pair;
    const right = await ours.openWatch(operation.request, ours.tokenOf(operation.by));
    if (refusal !== undefined) {
      const [said] = (right.said["-1"] ?? []) as readonly AnyMessage[];
      right.close();
      return this.#compare({ at, what: "watch", left: refusal, right: { failure: refusalIn(said) } });
    }
    const left = await etcd.openWatch(operation.request, token);
    const isCreated = !("-1" in left.said);
    if (isCreated) this.#watchers = [...this.#watchers, { request, token: etcd.tokenOf(operation.by), left, right }];
    const difference = this.#compare({ at, what: "watch", left: left.said, right: right.said });
    for (const side of isCreated ? [] : [left, right]) side.close();
    return difference;
  }

  /** Checks that Keelson has cancelled the watchers whose users lost read access. etcd does not cancel them. */
  async #cancelUnauthorizedWatchers(at: number): Promise<Difference | undefined> {
    for (const watcher of this.#isEnabled ? this.#watchers : []) {
      const refusal = await this.#oracle.refusalOfWatch(watcher.request, watcher.token);
      if (refusal === undefined) continue;
      const failure = refusalIn(await this.#endOf(watcher.right));
      const difference = this.#compare({ at, what: "watcher cancellation", left: refusal, right: { failure } });
      if (difference !== undefined) return difference;
      watcher.left.close();
      watcher.right.close();
      this.#watchers = this.#watchers.filter((other) => other !== watcher);
    }
    return undefined;
  }

  /** Waits for the cancellation of the stream's only watcher. Returns undefined on timeout. */
  async #endOf(stream: WatchTranscript): Promise<AnyMessage | undefined> {
    for (const deadline = performance.now() + this.#timeoutMs; ; await stream.changed(50)) {
      const told = (stream.said["0"] ?? []) as readonly AnyMessage[];
      const end = told.findLast(({ canceled }) => canceled === true);
      if (end !== undefined || performance.now() > deadline) return end;
    }
  }

  async #compareWatchers(at: number): Promise<Difference | undefined> {
    const deadline = performance.now() + this.#timeoutMs;
    for (const { left, right } of this.#watchers) {
      while (!isDeepStrictEqual(left.said, right.said) && performance.now() < deadline)
        await Promise.race([left.changed(50), right.changed(50)]);
      const difference = this.#compare({ at, what: "watch stream", left: left.said, right: right.said });
      if (difference !== undefined) return difference;
    }
    return undefined;
  }

  #compare(difference: Difference): Difference | undefined {
    this.#answers++;
    return isSame(difference.left, difference.right) ? undefined : difference;
  }

  #both<T>(run: (side: Side) => Promise<T>): Promise<[T, T]> {
    return Promise.all([run(this.#pair.left), run(this.#pair.right)]);
  }
}

const CODES: Readonly<Record<string, number>> = { InvalidArgument: 3, PermissionDenied: 7, Unauthenticated: 16 };

/** Formats a watcher's cancel_reason like the error of a unary call. */
function refusalIn(message: AnyMessage | undefined): string {
  const [, name = "", text] = /^rpc error: code = (\w+) desc = (.*)$/.exec(String(message?.["cancel_reason"])) ?? [];
  return name === "" ? `none: ${JSON.stringify(message)}` : `code ${CODES[name]}: ${text}`;
}

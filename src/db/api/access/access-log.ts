// The events of the access log: one for each call and each watcher, with its user, its keys and its outcome.

import type { Clock } from "../../../base/index.ts";
import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import type { Principal } from "../../auth/index.ts";
import { clientOf } from "../client-socket.ts";
import type { HttpRequest } from "../http/http-exchange.ts";
import type { BoundMethod, Call } from "../service.ts";
import { hasWrite, summaryOf } from "./request-summary.ts";

export interface AccessEvent {
  /** "KV/Put", or the path of a route. */
  readonly call: string;
  /** Undefined: no user signed in, or authentication is off. */
  readonly user: string | undefined;
  /** Address and port. */
  readonly client: string | undefined;
  /** "indeterminate": the write may or may not have been applied. */
  readonly outcome: "ok" | "indeterminate" | RpcCode | "internal";
  readonly ms: number;
  /** See request-summary.ts. Undefined: the request was refused before it was decoded, or is a GET. */
  readonly request: object | undefined;
  /** The call may have changed something, so its line takes precedence when the log is slow. */
  readonly isWrite: boolean;
}

/** Methods that change nothing. Any other one counts as a write, also one that is added later. */
const READS: ReadonlySet<string> = new Set([
  ...["KV/Range", "KV/RangeStream", "Watch/Watch", "Lease/LeaseTimeToLive", "Lease/LeaseLeases", "Cluster/MemberList"],
  ...["Maintenance/Status", "Maintenance/Hash", "Maintenance/HashKV", "Maintenance/Snapshot"],
  ...["Auth/AuthStatus", "Auth/Authenticate", "Auth/UserGet", "Auth/UserList", "Auth/RoleGet", "Auth/RoleList"],
  ...["Election/Leader", "Election/Observe", "Health/Check", "Health/Watch"],
]);

/** The outcomes of callers without a user or a permission. Their lines must not crowd out those of writes. */
const REFUSALS: readonly AccessEvent["outcome"][] = ["invalid-argument", "unauthenticated", "permission-denied"];

/** Errors that can follow a proposal, by the beginning of their texts. */
const OUTCOME_UNKNOWN = ["etcdserver: request timed out", "etcdserver: server stopped"];
/** Errors of a response whose write has been applied. */
const APPLIED = ["the request was carried out", "the client cancelled the request"];

/** Codes by what the reasons for refusing a watcher contain. All others are invalid arguments. */
const WATCHER_REFUSALS: readonly (readonly [text: string, code: RpcCode])[] = [
  ["code = PermissionDenied", "permission-denied"],
  ["code = Unauthenticated", "unauthenticated"],
  ["has been compacted", "out-of-range"],
];

/** The method, with an event for each call. Renewals of leases are left out. */
export function recorded(method: BoundMethod, clock: Clock, record: (event: AccessEvent) => void): BoundMethod {
  const name = `${method.service.replace(/^.*\./, "")}/${method.name}`;
  const note: Note = (call, { request, startedAt, error }) => {
    const canWrite = request !== undefined && (name === "KV/Txn" ? hasWrite(request) : !READS.has(name));
    const outcome = outcomeOf(error, { canWrite });
    const isWrite = canWrite && !REFUSALS.includes(outcome);
    record({
      call: name,
      user: nameOf(call.principal),
      client: call.client,
      outcome,
      ms: rounded(clock.now() - startedAt),
      request: request && summaryOf(request, { isComplete: isWrite }),
      isWrite,
    });
  };
  return withRefusedCallers(withCalls(method, clock, note), clock, note);
}

/** The event of a GET beside the API that reads keys. */
export function routeEvent(
  path: string,
  { socket }: HttpRequest,
  { principal, ms, error }: { readonly principal: Principal | undefined; readonly ms: number; readonly error: unknown },
): AccessEvent {
  const outcome = outcomeOf(error, { canWrite: false });
  const client = socket && clientOf(socket);
  return {
    call: path,
    user: nameOf(principal),
    client,
    outcome,
    ms: rounded(ms),
    request: undefined,
    isWrite: false,
  };
}

function rounded(ms: number): number {
  return Math.round(1000 * ms) / 1000;
}

type Note = (call: Call, event: { request?: object; startedAt: number; error?: unknown }) => void;

/** A call that fails `checkCaller` never reaches the handler. */
function withRefusedCallers(method: BoundMethod, clock: Clock, note: Note): BoundMethod {
  const checkCaller = async (call: Call): Promise<void> => {
    const startedAt = clock.now();
    try {
      await method.checkCaller?.(call);
    } catch (error) {
      note(call, { startedAt, error });
      throw error;
    }
  };
  return { ...method, checkCaller };
}

function withCalls(method: BoundMethod, clock: Clock, note: Note): BoundMethod {
  if (method.kind === "bidi_stream") return method.name === "Watch" ? withWatchers(method, clock, note) : method;
  const around = async <Answer>(request: object, call: Call, answer: () => Promise<Answer> | Answer) => {
    const startedAt = clock.now();
    try {
      const answered = await answer();
      note(call, { request, startedAt });
      return answered;
    } catch (error) {
      note(call, { request, startedAt, error });
      throw error;
    }
  };
  if (method.kind === "unary") {
    const handle: typeof method.handle = (request, call) => around(request, call, () => method.handle(request, call));
    return { ...method, handle };
  }
  const handle: typeof method.handle = (request, responses, call) =>
    around(request, call, () => method.handle(request, responses, call));
  return { ...method, handle };
}

/** Watchers are answered in the order of their requests. Those that a failing stream leaves unanswered fail with it. */
function withWatchers(method: BoundMethod & { readonly kind: "bidi_stream" }, clock: Clock, note: Note): BoundMethod {
  const handle: typeof method.handle = async (requests, responses, call) => {
    const unanswered: Parameters<Note>[1][] = [];
    const noted = async function* () {
      for await (const request of requests) {
        const { requestUnion } = request as {
          readonly requestUnion?: { readonly case?: string; readonly value?: object };
        };
        if (requestUnion?.case === "createRequest")
          unanswered.push({ request: requestUnion.value ?? {}, startedAt: clock.now() });
        yield request;
      }
    };
    const answers: typeof responses = {
      get writable() {
        return responses.writable;
      },
      send: (response) => {
        const { created, cancelReason } = response as { readonly created?: boolean; readonly cancelReason?: string };
        const watcher = created === true ? unanswered.shift() : undefined;
        if (watcher !== undefined) note(call, { ...watcher, error: refusalOfWatcher(cancelReason) });
        responses.send(response);
      },
      sendSeries: (series) => responses.sendSeries(series),
      drain: () => responses.drain(),
    };
    try {
      await method.handle(noted(), answers, call);
    } catch (error) {
      for (const watcher of unanswered) note(call, { ...watcher, error });
      throw error;
    }
  };
  return { ...method, handle };
}

/** The client receives the refusal of a watcher as a text within a response, not as a status. */
function refusalOfWatcher(reason = ""): RpcError | undefined {
  if (reason === "") return undefined;
  const code = WATCHER_REFUSALS.find(([text]) => reason.includes(text))?.[1] ?? "invalid-argument";
  return new RpcError(code, reason);
}

function nameOf(principal: Principal | undefined): string | undefined {
  return principal === undefined || principal === "cluster" || principal.name === "" ? undefined : principal.name;
}

function outcomeOf(error: unknown, { canWrite }: { readonly canWrite: boolean }): AccessEvent["outcome"] {
  if (error === undefined) return "ok";
  if (!(error instanceof RpcError)) return "internal";
  const isAmong = (texts: readonly string[]): boolean => texts.some((text) => error.message.startsWith(text));
  if (canWrite && isAmong(APPLIED)) return "ok";
  return canWrite && isAmong(OUTCOME_UNKNOWN) ? "indeterminate" : error.code;
}

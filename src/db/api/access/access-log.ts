// The access log's events: one for each call and each watcher, with its user, its keys and its outcome.

import type { Clock } from "../../../base/index.ts";
import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import type { Principal } from "../../auth/index.ts";
import { clientOf } from "../client-socket.ts";
import type { HttpRequest } from "../http/http-exchange.ts";
import { LateError } from "../late-error.ts";
import type { BoundMethod, Call } from "../service.ts";
import { hasWrite, summarizeRequest } from "./request-summary.ts";

export interface AccessEvent {
  /** The method name, such as "KV/Put", or the path of an HTTP route. */
  readonly call: string;
  /** The authenticated user. Undefined for an anonymous call, or if authentication is disabled. */
  readonly user: string | undefined;
  /** The client's address and port. */
  readonly client: string | undefined;
  /** "indeterminate" means that the write may or may not have been applied. */
  readonly outcome: "ok" | "indeterminate" | RpcCode | "internal";
  readonly ms: number;
  /** See request-summary.ts. Undefined for a GET, and for a request that was rejected before it was decoded. */
  readonly request: object | undefined;
  /** Whether the call may have changed data. Such events have priority when the log cannot keep up. */
  readonly isWrite: boolean;
}

/** Methods that change nothing. Every other method counts as a write, including any that is added later. */
const READ_METHODS: ReadonlySet<string> = new Set([
  "KV/Range",
  "KV/RangeStream",
  "Watch/Watch",
  "Lease/LeaseTimeToLive",
  "Lease/LeaseLeases",
  "Cluster/MemberList",
  "Maintenance/Status",
  "Maintenance/Hash",
  "Maintenance/HashKV",
  "Maintenance/Snapshot",
  "Auth/AuthStatus",
  "Auth/Authenticate",
  "Auth/UserGet",
  "Auth/UserList",
  "Auth/RoleGet",
  "Auth/RoleList",
  "Election/Leader",
  "Election/Observe",
  "Health/Check",
  "Health/Watch",
]);

/** The outcomes of unauthenticated or unauthorized calls. These events must not displace writes from the log. */
const DENIED_OUTCOMES: readonly AccessEvent["outcome"][] = ["invalid-argument", "unauthenticated", "permission-denied"];

/** Maps a watcher's cancel reason to a code, by substring. Any other reason is an invalid argument. */
const WATCHER_REFUSALS: readonly (readonly [text: string, code: RpcCode])[] = [
  ["code = PermissionDenied", "permission-denied"],
  ["code = Unauthenticated", "unauthenticated"],
  ["has been compacted", "out-of-range"],
];

/** Wraps a method so that each call, except for lease renewals, is recorded in the access log. */
export function withAccessLog(method: BoundMethod, clock: Clock, record: (event: AccessEvent) => void): BoundMethod {
  const name = callNameOf(method);
  const logCall: LogCall = (call, { request, startedAt, error }) => {
    const canWrite = request !== undefined && (name === "KV/Txn" ? hasWrite(request) : !READ_METHODS.has(name));
    const outcome = outcomeOf(error, { canWrite });
    const isWrite = canWrite && !DENIED_OUTCOMES.includes(outcome);
    record({
      call: name,
      user: userNameOf(call.principal),
      client: call.client,
      outcome,
      ms: roundToMicroseconds(clock.now() - startedAt),
      request: request && summarizeRequest(request, { isComplete: isWrite }),
      isWrite,
    });
  };
  return observeCalls(method, clock, logCall);
}

/** Wraps a method so that `logCall` is called when a call ends, or when a watcher has been created or rejected. */
export function observeCalls(method: BoundMethod, clock: Clock, logCall: LogCall): BoundMethod {
  return logRefusedCallers(logHandledCalls(method, clock, logCall), clock, logCall);
}

/** The method's name in the logs, such as "KV/Put". */
export function callNameOf({ service, name }: BoundMethod): string {
  return `${service.replace(/^.*\./, "")}/${name}`;
}

/** Returns the event for a GET request that reads keys through an HTTP route outside the etcd API. */
export function routeEvent(
  path: string,
  { socket }: HttpRequest,
  { principal, ms, error }: { readonly principal: Principal | undefined; readonly ms: number; readonly error: unknown },
): AccessEvent {
  const outcome = outcomeOf(error, { canWrite: false });
  const client = socket && clientOf(socket);
  return {
    call: path,
    user: userNameOf(principal),
    client,
    outcome,
    ms: roundToMicroseconds(ms),
    request: undefined,
    isWrite: false,
  };
}

function roundToMicroseconds(ms: number): number {
  return Math.round(1000 * ms) / 1000;
}

export interface EndedCall {
  /** Undefined if the call was rejected before its request was decoded. */
  readonly request?: object;
  readonly startedAt: number;
  readonly error?: unknown;
}

type LogCall = (call: Call, ended: EndedCall) => void;

/** Records calls that fail `checkCaller`, which never reach the handler. */
function logRefusedCallers(method: BoundMethod, clock: Clock, logCall: LogCall): BoundMethod {
  const checkCaller = async (call: Call): Promise<void> => {
    const startedAt = clock.now();
    try {
      await method.checkCaller?.(call);
    } catch (error) {
      logCall(call, { startedAt, error });
      throw error;
    }
  };
  return { ...method, checkCaller };
}

function logHandledCalls(method: BoundMethod, clock: Clock, logCall: LogCall): BoundMethod {
  if (method.kind === "bidi_stream") return method.name === "Watch" ? logWatchers(method, clock, logCall) : method;
  const runAndLog = async <Answer>(request: object, call: Call, runHandler: () => Promise<Answer> | Answer) => {
    const startedAt = clock.now();
    try {
      const result = await runHandler();
      logCall(call, { request, startedAt });
      return result;
    } catch (error) {
      logCall(call, { request, startedAt, error });
      throw error;
    }
  };
  if (method.kind === "unary") {
    const handle: typeof method.handle = (request, call) =>
      runAndLog(request, call, () => method.handle(request, call));
    return { ...method, handle };
  }
  const handle: typeof method.handle = (request, responses, call) =>
    runAndLog(request, call, () => method.handle(request, responses, call));
  return { ...method, handle };
}

/**
 * Records one event for each watcher on a Watch stream. Responses to create requests arrive in request order. If the
 * stream fails, its pending requests are recorded with the stream's error.
 */
function logWatchers(
  method: BoundMethod & { readonly kind: "bidi_stream" },
  clock: Clock,
  logCall: LogCall,
): BoundMethod {
  const handle: typeof method.handle = async (requests, responses, call) => {
    const unanswered: EndedCall[] = [];
    const trackRequests = async function* () {
      for await (const request of requests) {
        const { requestUnion } = request as {
          readonly requestUnion?: { readonly case?: string; readonly value?: object };
        };
        if (requestUnion?.case === "createRequest")
          unanswered.push({ request: requestUnion.value ?? {}, startedAt: clock.now() });
        yield request;
      }
    };
    const loggedResponses: typeof responses = {
      get writable() {
        return responses.writable;
      },
      send: (response) => {
        const { created, cancelReason } = response as { readonly created?: boolean; readonly cancelReason?: string };
        const watcher = created === true ? unanswered.shift() : undefined;
        if (watcher !== undefined) logCall(call, { ...watcher, error: cancelReasonToError(cancelReason) });
        responses.send(response);
      },
      sendSeries: (series) => responses.sendSeries(series),
      drain: () => responses.drain(),
    };
    try {
      await method.handle(trackRequests(), loggedResponses, call);
    } catch (error) {
      for (const watcher of unanswered) logCall(call, { ...watcher, error });
      throw error;
    }
  };
  return { ...method, handle };
}

/** Converts a watcher's cancel reason to an error. A rejected watcher has no gRPC status, only this text. */
function cancelReasonToError(reason = ""): RpcError | undefined {
  if (reason === "") return undefined;
  const code = WATCHER_REFUSALS.find(([text]) => reason.includes(text))?.[1] ?? "invalid-argument";
  return new RpcError(code, reason);
}

/** Returns undefined for an anonymous caller or an invalid token. */
export function userNameOf(principal: Principal | undefined): string | undefined {
  return principal === undefined || principal === "cluster" || principal.name === "" ? undefined : principal.name;
}

/** The outcome of a call that ended with `error`, which is undefined after a success. */
export function outcomeOf(error: unknown, { canWrite }: { readonly canWrite: boolean }): AccessEvent["outcome"] {
  if (error === undefined) return "ok";
  if (!(error instanceof RpcError)) return "internal";
  if (canWrite && error instanceof LateError) return error.write === "applied" ? "ok" : "indeterminate";
  return error.code;
}

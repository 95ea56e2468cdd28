// The access log's events: one for each call and each watcher, with its user, its keys and its outcome.

import type { Clock } from "../../../base/index.ts";
import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import type { Principal } from "../../auth/index.ts";
import { clientOf } from "../client-socket.ts";
import type { HttpRequest } from "../http/http-exchange.ts";
import { LateError } from "../late-error.ts";
import type { BoundMethod, Call } from "../service.ts";
import { hasWrite, summaryOf } from "./request-summary.ts";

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
const READS: ReadonlySet<string> = new Set([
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
const REFUSALS: readonly AccessEvent["outcome"][] = ["invalid-argument", "unauthenticated", "permission-denied"];

/** Maps a watcher's cancel reason to a code, by substring. Any other reason is an invalid argument. */
const WATCHER_REFUSALS: readonly (readonly [text: string, code: RpcCode])[] = [
  ["code = PermissionDenied", "permission-denied"],
  ["code = Unauthenticated", "unauthenticated"],
  ["has been compacted", "out-of-range"],
];

/** Wraps a method so that each call, except for lease renewals, is recorded in the access log. */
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

/** Records calls that fail `checkCaller`, which never reach the handler. */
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

/**
 * Records one event for each watcher on a Watch stream. Responses to create requests arrive in request order. If the
 * stream fails, its pending requests are recorded with the stream's error.
 */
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

/** Converts a watcher's cancel reason to an error. A rejected watcher has no gRPC status, only this text. */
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
  if (canWrite && error instanceof LateError) return error.write === "applied" ? "ok" : "indeterminate";
  return error.code;
}

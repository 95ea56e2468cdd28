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

/** The outcomes of callers without a user or a permission. Their lines must not crowd out those of writes. */
const REFUSALS: readonly AccessEvent["outcome"][] = ["invalid-argument", "unauthenticated", "permission-denied"];

/** Maps a watcher's cancel reason to a code, by substring. Any other reason is an invalid argument. */
const WATCHER_REFUSALS: readonly (readonly [text: string, code: RpcCode])[] = [
  ["code = PermissionDenied", "permission-denied"],
  ["code = Unauthenticated", "unauthenticated"],
  ["has been compacted", "out-of-range"],
];

/** Wraps a method so that each call is recorded. Lease renewals are not. */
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

/** The event of a GET outside the API that reads keys. */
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

/**
 * Responses to create requests come in request order. If the stream fails, its unanswered requests are recorded with
 * that error.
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

/** A refused watcher has no gRPC status: the client receives the reason as text within a response. */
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

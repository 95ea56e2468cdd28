// The contract between services and transports. A service is a table of handlers, one per method, shared by gRPC and
// JSON. Transports know only BoundMethod.

import type {
  DescMessage,
  DescMethod,
  DescMethodBiDiStreaming,
  DescMethodServerStreaming,
  DescMethodUnary,
  DescService,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Principal } from "../auth/index.ts";
import type { RecordMemory, StreamMemory } from "../mvcc/index.ts";
import type { CompactionUrgency } from "./member.ts";

/** A call, as its handler sees it. */
export interface Call {
  /** The size of the request on the wire. For a stream, the size of its first request. */
  readonly requestBytes: number;
  /**
   * The authenticated user, or undefined if the caller is anonymous or authentication is disabled. Commands carry the
   * principal, and reads check it.
   */
  principal?: Principal | undefined;
  /** The client's address and port, for the logs. */
  readonly client?: string | undefined;
  /** The user named by the client's certificate, if it presented a valid one. Absent over JSON, as in etcd. */
  readonly certificateUser?: () => string | undefined;
  /** Absent if the caller is not a client of the member, and so has no share of its memory. */
  readonly memory?: ReservedMemory | undefined;
  /** The first value of a header, by its lower-case name. */
  metadata(name: string): string | undefined;
  /**
   * Calls `listener` once when the client cancels, the deadline expires, or the connection is lost. If that has already
   * happened, calls it immediately.
   */
  onCancel(listener: () => void): void;
}

/** A call's reservation in the budget for clients (memory/client-memory.ts). It ends with the call. */
export interface ReservedMemory extends RecordMemory, StreamMemory {
  /** Counts `bytes` more of the call's requests, and returns true, if there is room for them. */
  admitRequest(bytes: number): boolean;
  /** Counts `bytes` more of the call's requests, or fewer if negative, whether or not there is room. */
  countRequest(bytes: number): void;
  /** Like `reserve`, for a response that is complete. A small one waits only for its own client. */
  admitResponse(bytes: number): boolean;
  /**
   * Declares that the reservation is only a cache, until this is called with undefined. It then gets no overdraft, and
   * `drop` must free it when other calls need memory.
   */
  useAsCache(drop: (() => void) | undefined): void;
  /** Frees the reservation, and resolves with one of `bytes`. Rejects with RpcError if the call ends first. */
  waitFor(bytes: number): Promise<void>;
}

/** The error of a call that its client has cancelled, with Go's text. */
export function cancelledError(): RpcError {
  return new RpcError("cancelled", "context canceled");
}

/** Resolves like `wait`, or rejects with RpcError if the call was cancelled meanwhile. */
export async function unlessCancelled<Result>(call: Call, wait: Promise<Result>): Promise<Result> {
  let isCancelled = false;
  call.onCancel(() => {
    isCancelled = true;
  });
  const result = await wait;
  if (isCancelled) throw cancelledError();
  return result;
}

/** A stream with this many queued bytes isn't writable. */
export const HIGH_WATER_BYTES = 65_536;

/**
 * Larger responses are sent in chunks as the client reads them. Those that can be encoded lazily are never in memory as
 * a whole.
 */
export const UNCHUNKED_BYTES_MAX = 4_194_304;

/** Whether a compaction is waiting for a slow reader, and how long it can afford to wait. See drain-timeout.ts. */
export type CompactionWait = "none" | CompactionUrgency;

/**
 * An encoded response, as chunks whose concatenation is the message. The chunks of a large response are encoded on
 * demand. The receiver must call `release` in the end, even if the response wasn't sent.
 */
export class Encoded {
  readonly chunks: Iterable<Uint8Array>;
  /** Bytes of the message. */
  readonly length: number;
  readonly release: () => void;
  /**
   * Whether a compaction is waiting for `release`. Only the response to a read may define it, because the transport
   * then aborts a stalled call with a retryable error.
   */
  readonly compactionWait: (() => CompactionWait) | undefined;

  constructor(
    chunks: Iterable<Uint8Array>,
    { length, release, compactionWait }: { length: number; release: () => void; compactionWait?: () => CompactionWait },
  ) {
    this.compactionWait = compactionWait;
    this.chunks = chunks;
    this.length = length;
    this.release = release;
  }

  /** A response that is already in memory. */
  static whole(chunks: readonly Uint8Array[]): Encoded {
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    return new Encoded(chunks, { length, release: noop });
  }

  /**
   * Returns the same response for one reader, which frees each chunk, and its part of `memory`, when it takes the next.
   * Returns a small or lazily encoded response unchanged.
   */
  consumable(memory: Pick<ReservedMemory, "shrinkTo"> | undefined): Encoded {
    if (!Array.isArray(this.chunks) || this.length <= UNCHUNKED_BYTES_MAX) return this;
    return new Encoded(consume(this.chunks, this.length, memory), { length: this.length, release: this.release });
  }
}

function* consume(chunks: Uint8Array[], length: number, memory: Pick<ReservedMemory, "shrinkTo"> | undefined) {
  chunks.reverse();
  for (let left = length, chunk = chunks.pop(); chunk !== undefined; chunk = chunks.pop()) {
    memory?.shrinkTo(left);
    yield chunk;
    left -= chunk.length;
  }
}

function noop(): void {}

/** Consecutive responses of a stream that share most of their bytes. */
export class PreparedSeries<Response> {
  /** The number of messages. */
  readonly length: number;
  readonly messages: () => readonly Response[];
  /** The messages as gRPC sends them, each with its prefix (message-reader.ts). */
  readonly delimited: () => Uint8Array;

  constructor(forms: PreparedSeries<Response>) {
    this.length = forms.length;
    this.messages = forms.messages;
    this.delimited = forms.delimited;
  }
}

export type Answer<Response> = Response | Encoded;

/** The response stream of a streaming method. */
export interface Responses<Response> {
  /**
   * False while the client is behind; the handler should then await `drain`. `send` still works, but buffers without
   * limit.
   */
  readonly writable: boolean;
  send(response: Answer<Response>): void;
  sendSeries(series: PreparedSeries<Response>): void;
  /** Resolves when the stream is writable, or when the call is cancelled. */
  drain(): Promise<void>;
}

export type Unary<Request, Response> = (request: Request, call: Call) => Promise<Answer<Response>> | Answer<Response>;

export type ServerStreaming<Request, Response> = (
  request: Request,
  responses: Responses<Response>,
  call: Call,
) => Promise<void>;

/** `requests` ends when the client has ended its side, or when the call is cancelled. */
export type Streaming<Request, Response> = (
  requests: AsyncIterable<Request>,
  responses: Responses<Response>,
  call: Call,
) => Promise<void>;

type Handler<Method> =
  Method extends DescMethodUnary<infer I, infer O>
    ? Unary<MessageShape<I>, MessageInitShape<O>>
    : Method extends DescMethodServerStreaming<infer I, infer O>
      ? ServerStreaming<MessageShape<I>, MessageInitShape<O>>
      : Method extends DescMethodBiDiStreaming<infer I, infer O>
        ? Streaming<MessageShape<I>, MessageInitShape<O>>
        : never;

/** A handler for every method of a service. Handlers may throw, or reject with, RpcError. */
export type Handlers<Service extends DescService> = {
  readonly [Name in keyof Service["method"]]: Handler<Service["method"][Name]>;
};

/** Any message, as a handler returns it. */
export type AnyMessageInit = MessageInitShape<DescMessage>;
type Shape = MessageShape<DescMessage>;

interface AnyMethod {
  /** "/package.Service/Method". */
  readonly path: string;
  readonly service: string;
  readonly name: string;
  readonly input: DescMessage;
  readonly output: DescMessage;
  /** The method changes nothing, so a transport may make the client repeat a call whose response it has aborted. */
  readonly isRepeatable: boolean;
  /**
   * Rejects with RpcError if the caller may not send a wide request. A transport awaits it before it decodes one
   * (field-limit.ts).
   */
  readonly checkCaller?: (call: Call) => Promise<void>;
}

/** A method and its handler with their types erased, as transports use them. */
export type BoundMethod =
  | (AnyMethod & { readonly kind: "unary"; readonly handle: Unary<Shape, AnyMessageInit> })
  | (AnyMethod & { readonly kind: "server_stream"; readonly handle: ServerStreaming<Shape, AnyMessageInit> })
  | (AnyMethod & { readonly kind: "bidi_stream"; readonly handle: Streaming<Shape, AnyMessageInit> });

/** Binds a service to its handlers. For `repeatable`, see BoundMethod.isRepeatable. */
export function bind<Service extends DescService>(
  service: Service,
  handlers: Handlers<Service>,
  { repeatable = [] }: { readonly repeatable?: readonly (keyof Service["method"])[] } = {},
): readonly BoundMethod[] {
  return service.methods.map((method) => {
    const handle: unknown = Reflect.get(handlers, method.localName);
    return boundMethod(method, { handle, isRepeatable: repeatable.includes(method.localName) });
  });
}

/** Binds one method with an unchecked cast. `handle` must match the method; `bind` enforces that with `Handlers`. */
export function boundMethod(
  method: DescMethod,
  { handle, isRepeatable }: { readonly handle: unknown; readonly isRepeatable: boolean },
): BoundMethod {
  const { typeName } = method.parent;
  const common = {
    path: `/${typeName}/${method.name}`,
    service: typeName,
    name: method.name,
    input: method.input,
    output: method.output,
    isRepeatable,
  };
  switch (method.methodKind) {
    case "unary":
      return { ...common, kind: "unary", handle: handle as Unary<Shape, AnyMessageInit> };
    case "server_streaming":
      return { ...common, kind: "server_stream", handle: handle as ServerStreaming<Shape, AnyMessageInit> };
    case "bidi_streaming":
      return { ...common, kind: "bidi_stream", handle: handle as Streaming<Shape, AnyMessageInit> };
    case "client_streaming":
      throw new Error(`${common.path}: client-streaming methods are not supported`);
    default:
      throw new Error(`${common.path}: unknown kind of method`);
  }
}

/** The error of a call whose client's timeout has passed. */
export function deadlineError(): RpcError {
  return new RpcError("deadline-exceeded", "context deadline exceeded");
}

// One gRPC call on one HTTP/2 stream: it decodes the requests, runs the handler, and sends the responses and the
// status.

import { create, toBinary } from "@bufbuild/protobuf";
import { AssertionError, messageOf, type Timer } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import {
  ERROR,
  GrpcMessageReader,
  type HeaderField,
  messagePrefixOf,
  type ServerStream,
  type StreamListener,
} from "../../../protocol/http2/index.ts";
import { drainWithTimeout } from "../drain-timeout.ts";
import { NARROW_FIELDS_MAX } from "../field-limit.ts";
import { type ApiHost, DELAY_MS_MAX } from "../host.ts";
import { type CallMemory, TINY_REQUEST_BYTES, tooManyRequestsError } from "../memory/index.ts";
import { NotCapableError } from "../rejection.ts";
import {
  type Answer,
  type AnyMessageInit,
  type BoundMethod,
  type Call,
  deadlineError,
  Encoded,
  HIGH_WATER_BYTES,
  type PreparedSeries,
  type Responses,
  UNCHUNKED_BYTES_MAX,
} from "../service.ts";
import { countFields, decodeRequest } from "./decode-request.ts";
import { OK_TRAILERS, RESPONSE_HEADERS, statusTrailers } from "./header-blocks.ts";
import { RequestQueue } from "./request-queue.ts";

/** The largest message that gRPC allows. */
const MESSAGE_BYTES_LIMIT = 2 ** 31 - 1;
/** How long a Go client has to notice its own deadline. That covers early timers and the drift between two clocks. */
const GO_DEADLINE_GRACE_MS = 1000;

export interface GrpcCallOptions {
  readonly method: BoundMethod;
  readonly fields: readonly HeaderField[];
  readonly timeoutMs: number | undefined;
  readonly messageBytesMax: number;
  /** The call has ended with this status. */
  readonly ended: (status: number) => void;
  readonly connection: CallConnection;
}

/** The connection operations that a call needs. */
export interface CallConnection {
  readonly host: ApiHost;
  /** Returns the memory for a new call. */
  openMemory(): CallMemory;
  /** Reports that a stream has queued response data, which counts as unread. */
  onResponseQueued(): void;
  /** Resolves with the bytes in the kernel's send queue if the socket is congested, and otherwise with 0. */
  congestedBytes?(): Promise<number>;
  /** Closes the connection after an internal error that isn't the outcome of a call. */
  onInternalError(error: unknown): void;
  /** See Call.client. */
  readonly client: string;
  /** See Call.certificateUser. */
  readonly certificateUser: () => string | undefined;
}

/** Resolves with the bytes that a stream is waiting for the client to read; see CursorReader. */
export async function backlogBytesOf(
  stream: ServerStream,
  connection: Pick<CallConnection, "congestedBytes">,
): Promise<number> {
  const congestedBytes = (await connection.congestedBytes?.()) ?? 0;
  return stream.queuedBytes + congestedBytes;
}

/** Serves one call. The connection reports what happens on its stream. */
export class GrpcCall implements StreamListener, Call, Responses<AnyMessageInit> {
  private readonly stream: ServerStream;
  private readonly method: BoundMethod;
  private readonly fields: readonly HeaderField[];
  private readonly messageBytesMax: number;
  private readonly reader: GrpcMessageReader;
  private readonly onEnded: (status: number) => void;
  private readonly connection: CallConnection;
  private readonly deadline: Timer | undefined;
  private delayedStatus: Timer | undefined;
  private readonly requests: RequestQueue | undefined;
  private singleRequest: Uint8Array | undefined;
  /** What `memory` counts for the messages that the handler has not received, or is still answering. */
  private heldBytes = 0;
  /** The last message of a stream, which its suspended handler keeps until the next one. */
  private currentMessageBytes = 0;
  private largestMessageBytes = 0;
  private cancelListeners: (() => void)[] = [];
  private drainListeners: (() => void)[] = [];
  private state: "receiving" | "responding" | "over" = "receiving";
  readonly memory: CallMemory;
  requestBytes = 0;

  constructor(stream: ServerStream, options: GrpcCallOptions) {
    const { method, fields, timeoutMs, messageBytesMax, ended, connection } = options;
    this.stream = stream;
    this.method = method;
    this.fields = fields;
    this.messageBytesMax = messageBytesMax;
    this.reader = new GrpcMessageReader(messageBytesMax);
    this.onEnded = ended;
    this.connection = connection;
    this.memory = connection.openMemory();
    if (timeoutMs !== undefined && timeoutMs <= DELAY_MS_MAX) {
      this.deadline = connection.host.clock.after(timeoutMs, () => this.expire());
    }
    if (method.kind === "bidi_stream") {
      this.requests = new RequestQueue();
      const requests = this.decodedRequests(this.requests);
      void this.answerStream(() => method.handle(requests as AsyncIterable<never>, this, this));
    }
  }

  // ---- Call

  get client(): string {
    return this.connection.client;
  }

  certificateUser(): string | undefined {
    return this.connection.certificateUser();
  }

  metadata(name: string): string | undefined {
    return this.fields.find((field) => field.name === name)?.value;
  }

  onCancel(listener: () => void): void {
    if (this.state === "over") listener();
    else this.cancelListeners.push(listener);
  }

  // ---- StreamListener

  data(bytes: Uint8Array): void {
    if (this.state === "over") return;
    const fault = this.reader.push(bytes, (message) => this.received(message));
    this.updateHeldBytes();
    this.awaitData(this.reader.isWithinMessage || this.singleRequest !== undefined);
    if (fault === undefined) return;
    if (fault.fault === "compressed") {
      this.fail(new RpcError("internal", "grpc: compressed flag set with identity or empty encoding"));
    } else {
      const sizes = `(${fault.bytes} vs. ${this.messageBytesMax})`;
      this.fail(new RpcError("resource-exhausted", `grpc: received message larger than max ${sizes}`));
    }
  }

  ended(): void {
    if (this.state === "over") return;
    this.requests?.end();
    if (this.requests !== undefined) return;
    const message = this.singleRequest;
    this.singleRequest = undefined;
    this.awaitData(false);
    if (message === undefined) this.fail(new RpcError("internal", "the call ended without a request"));
    else if (this.hasManyFields(message)) void this.checkCallerAndAnswer(message);
    else this.answer(message);
  }

  cancelled(): void {
    this.delayedStatus?.cancel();
    this.finish(1);
  }

  drained(): void {
    const listeners = this.drainListeners;
    if (listeners.length === 0) return;
    this.drainListeners = [];
    for (const listener of listeners) listener();
  }

  // ---- Responses

  get writable(): boolean {
    return this.stream.queuedBytes < HIGH_WATER_BYTES;
  }

  send(response: Answer<AnyMessageInit>): void {
    if (this.state === "over") return;
    this.sendHeadersOnce();
    this.sendMessage(this.encodeResponse(response));
  }

  sendSeries(series: PreparedSeries<AnyMessageInit>): void {
    if (this.state === "over") return;
    this.sendHeadersOnce();
    this.stream.sendData(series.delimited());
    this.connection.onResponseQueued();
  }

  drain(): Promise<void> {
    if (this.writable || this.state === "over") return Promise.resolve();
    return new Promise((resolve) => this.drainListeners.push(resolve));
  }

  // ---- the call

  private get isOver(): boolean {
    return this.state === "over";
  }

  private get isFromGo(): boolean {
    return this.metadata("user-agent")?.includes("grpc-go/") === true;
  }

  /** Counts each message in full from its first byte, so that one without room is rejected before it is copied. */
  private updateHeldBytes(): void {
    const bytes =
      this.reader.expectedBytes +
      (this.singleRequest?.length ?? this.currentMessageBytes) +
      (this.requests?.heldBytes ?? 0);
    const change = bytes - this.heldBytes;
    this.heldBytes = bytes;
    if (this.isTiny) this.memory.countRequest(change);
    else if (!this.memory.admitRequest(change)) this.fail(tooManyRequestsError());
  }

  private awaitData(isIncomplete: boolean): void {
    if (!this.isTiny) this.memory.awaitData(isIncomplete ? () => this.fail(tooManyRequestsError()) : undefined);
  }

  private get isTiny(): boolean {
    return Math.max(this.largestMessageBytes, this.reader.expectedBytes) <= TINY_REQUEST_BYTES;
  }

  private received(message: Uint8Array): void {
    if (this.state === "over") return;
    if (this.requestBytes === 0) this.requestBytes = message.length;
    this.largestMessageBytes = Math.max(this.largestMessageBytes, message.length);
    if (this.requests === undefined) {
      if (this.singleRequest === undefined) this.singleRequest = message;
      else this.fail(new RpcError("internal", "the call has more than one request"));
    } else if (!this.requests.push(message)) {
      this.fail(tooManyRequestsError());
    }
  }

  /** Decodes each message when the handler asks for it, so none is decoded for a caller that is rejected. */
  private async *decodedRequests(messages: RequestQueue): AsyncGenerator<AnyMessageInit, void, undefined> {
    const { scheduler } = this.connection.host;
    for await (const message of messages) {
      if (!scheduler.hasTime()) await scheduler.nextTurn();
      this.currentMessageBytes = message.length;
      this.updateHeldBytes();
      this.memory.releaseObjects();
      if (this.hasManyFields(message)) await this.admitWideRequest(message);
      const request = this.isOver ? undefined : this.decodeOrFail(message);
      if (request === undefined) return;
      yield request;
    }
  }

  private hasManyFields(message: Uint8Array): boolean {
    const fieldsMax = NARROW_FIELDS_MAX;
    return message.length > fieldsMax && countFields(this.method.input, message, fieldsMax) > fieldsMax;
  }

  /** Rejects with RpcError if the caller may not send the request, or if there is no memory to decode it. */
  private async admitWideRequest(message: Uint8Array): Promise<void> {
    await this.method.checkCaller?.(this);
    this.memory.admitObjects((fieldsMax) => countFields(this.method.input, message, fieldsMax));
  }

  private async checkCallerAndAnswer(message: Uint8Array): Promise<void> {
    try {
      await this.admitWideRequest(message);
      this.answer(message);
    } catch (error) {
      this.fail(error);
    }
  }

  private answer(message: Uint8Array): void {
    const method = this.method;
    if (this.state === "over") return;
    const request = this.decodeOrFail(message);
    if (request === undefined) return;
    if (method.kind === "server_stream") {
      void this.answerStream(() => method.handle(request as never, this, this));
    } else if (method.kind === "unary") {
      this.answerUnary(() => method.handle(request as never, this));
    }
  }

  /** Responds synchronously if the handler returns synchronously, without allocating a promise. */
  private answerUnary(handle: () => Promise<Answer<AnyMessageInit>> | Answer<AnyMessageInit>): void {
    try {
      const response = handle();
      if (response instanceof Promise)
        response.then(
          (value) => this.succeed(value),
          (error) => this.fail(error),
        );
      else this.succeed(response);
    } catch (error) {
      this.fail(error);
    }
  }

  private async answerStream(handle: () => Promise<void>): Promise<void> {
    try {
      await handle();
      if (this.state === "over") return;
      this.sendHeadersOnce();
      this.stream.sendTrailers(OK_TRAILERS);
      this.finish(0);
    } catch (error) {
      this.fail(error);
    }
  }

  private succeed(response: Answer<AnyMessageInit>): void {
    try {
      const answer = this.encodeResponse(response);
      if (answer.length > UNCHUNKED_BYTES_MAX)
        void this.answerStream(() => this.sendChunks(answer.consumable(this.memory)));
      else this.sendWhole(answer);
    } catch (error) {
      this.fail(error); // the response can't be encoded
    }
  }

  private sendWhole(answer: Encoded): void {
    if (this.state === "over") return answer.release();
    this.sendHeadersOnce();
    this.sendMessage(answer);
    this.stream.sendTrailers(OK_TRAILERS);
    this.finish(0);
  }

  /** Encodes and sends the chunks of a large response as the client reads them. */
  private async sendChunks(answer: Encoded): Promise<void> {
    const { compactionWait } = answer;
    const backlogBytes = (): Promise<number> => backlogBytesOf(this.stream, this.connection);
    const reader = compactionWait && { compactionWait, backlogBytes };
    let unsentBytes = answer.length;
    try {
      if (this.isOver) return;
      if (answer.length > MESSAGE_BYTES_LIMIT) throw tooLarge(answer.length);
      this.sendHeadersOnce();
      this.stream.sendData(messagePrefixOf(answer));
      for (const chunk of answer.chunks) {
        if (this.isOver) return;
        this.stream.sendData(chunk);
        this.connection.onResponseQueued();
        unsentBytes -= chunk.length;
        // A timeout after the whole message would make a Go client repeat the call: see `expire`.
        if (unsentBytes > 0) await drainWithTimeout(this, this.connection.host.clock, reader);
      }
    } catch (error) {
      if (this.needsResetToRetry(error)) this.stream.reset(ERROR.refusedStream);
      throw error;
    } finally {
      answer.release();
    }
  }

  /**
   * grpc-go ignores a status that follows an incomplete message, and reports INTERNAL, which etcd's client never
   * retries. It does repeat a call whose stream is refused, which is safe for a method that changes nothing.
   */
  private needsResetToRetry(error: unknown): boolean {
    const isRetryable = this.method.isRepeatable && error instanceof RpcError && error.code === "unavailable";
    return isRetryable && this.isFromGo;
  }

  /**
   * Ends the call at its deadline. etcd's Go client repeats any call, even a write that has been applied, if it
   * receives DEADLINE_EXCEEDED before its own deadline, and Node's timers can fire 2 ms early. So the status is delayed
   * for Go clients, which normally reset the stream in the meantime.
   */
  private expire(): void {
    const error = deadlineError();
    if (!this.isFromGo) return this.fail(error);
    const trailers = statusTrailers(error.status, error.message, { whole: this.state === "receiving" });
    this.delayedStatus = this.connection.host.clock.after(GO_DEADLINE_GRACE_MS, () =>
      this.stream.sendTrailers(trailers),
    );
    this.stream.expectReset();
    try {
      this.finish(error.status);
    } catch (thrown) {
      this.connection.onInternalError(thrown);
    }
  }

  /** Called from timers and promises, so it throws only errors that must stop the process. */
  private fail(error: unknown): void {
    if (this.state === "over") return;
    if (error instanceof AssertionError) return this.connection.onInternalError(error);
    try {
      const { status, message } = error instanceof RpcError ? error : toUnknownError(error);
      const reason = error instanceof NotCapableError ? error.reason : undefined;
      this.stream.sendTrailers(statusTrailers(status, message, { whole: this.state === "receiving", reason }));
      this.finish(status);
    } catch (thrown) {
      this.connection.onInternalError(thrown);
    }
  }

  private sendHeadersOnce(): void {
    if (this.state !== "receiving") return;
    this.state = "responding";
    this.stream.sendHeaders(RESPONSE_HEADERS);
  }

  private finish(status: number): void {
    if (this.state === "over") return;
    this.state = "over";
    this.memory.close();
    this.singleRequest = undefined;
    this.reader.discard();
    this.deadline?.cancel();
    this.requests?.end();
    if (status !== 0) for (const listener of this.cancelListeners) listener();
    this.cancelListeners = [];
    this.drained();
    this.onEnded(status);
  }

  private decodeOrFail(message: Uint8Array): AnyMessageInit | undefined {
    try {
      return decodeRequest(this.method.input, message);
    } catch (error) {
      const why = messageOf(error);
      const what =
        this.method.kind === "unary" ? "error unmarshalling request:" : "failed to unmarshal the received message";
      this.fail(new RpcError("internal", `grpc: ${what} ${why}`));
      return undefined;
    }
  }

  private encodeResponse(response: Answer<AnyMessageInit>): Encoded {
    const { output } = this.method;
    return response instanceof Encoded ? response : Encoded.whole([toBinary(output, create(output, response))]);
  }

  private sendMessage(answer: Encoded): void {
    this.stream.sendData(messagePrefixOf(answer));
    for (const chunk of answer.chunks) this.stream.sendData(chunk);
    answer.release();
    this.connection.onResponseQueued();
  }
}

/** Uses the same error text as grpc-go. */
function tooLarge(bytes: number): RpcError {
  return new RpcError(
    "resource-exhausted",
    `trying to send message larger than max (${bytes} vs. ${MESSAGE_BYTES_LIMIT})`,
  );
}

function toUnknownError(error: unknown): RpcError {
  return new RpcError("unknown", messageOf(error));
}

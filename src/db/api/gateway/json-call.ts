// One call of the JSON gateway: the request body as text, the responses as lines of JSON.

import { StringDecoder } from "node:string_decoder";
import { type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { AssertionError, encodeText } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { clientOf } from "../client-socket.ts";
import { drainWithTimeout } from "../drain-timeout.ts";
import { isExpired, readTimeout } from "../grpc/index.ts";
import { type ApiHost, DELAY_MS_MAX } from "../host.ts";
import type { HttpRequest, HttpResponse } from "../http/http-exchange.ts";
import { CallMemory, type ClientMemory, TINY_REQUEST_BYTES, tooManyRequestsError } from "../memory/index.ts";
import type { CompactionWait } from "../service.ts";
import {
  type Answer,
  type AnyMessageInit,
  type BoundMethod,
  type Call,
  cancelledError,
  deadlineError,
  Encoded,
  type PreparedSeries,
  type Responses,
} from "../service.ts";
import { beginChunk, endChunk, isChunked } from "./http-chunk.ts";
import { jsonChunks } from "./json-chunks.ts";
import { ObjectSplitter } from "./json-scanner.ts";
import { toJsonText } from "./json-text.ts";

/** The prefix of HTTP headers that stand for gRPC metadata. */
const METADATA_PREFIX = "grpc-metadata-";
/** A JSON text is longer than its message: base64 alone adds a third. */
const JSON_FACTOR = 2;
/** A shorter text can't exceed the size limit, so its message isn't encoded to measure it. */
const SMALL_CHARACTERS_MAX = 262_144;

interface CallResources {
  readonly host: ApiHost;
  readonly memory: ClientMemory;
}

/** Implements a call and its response stream on top of an HTTP request and response. */
export class JsonCall implements Call, Responses<AnyMessageInit> {
  private readonly request: HttpRequest;
  private readonly response: HttpResponse;
  private readonly method: BoundMethod;
  private readonly host: ApiHost;
  private cancelListeners: (() => void)[] = [];
  /** The last of the lines that are being written chunk by chunk. Further lines are queued behind it. */
  private lastQueuedWrite: Promise<void> | undefined;
  /** Captured in the constructor, because a closed socket has no address. */
  readonly client: string | undefined;
  /** The gateway must call `close` when the call has ended. */
  readonly memory: CallMemory | undefined;
  /** What `memory` counts for the text of the request. */
  private heldBytes = 0;
  /** What the connection's account counts for the response. */
  private unreadBytes = 0;
  private readonly aborted = Promise.withResolvers<never>();
  isCancelled = false;
  requestBytes = 0;

  constructor(request: HttpRequest, response: HttpResponse, method: BoundMethod, { host, memory }: CallResources) {
    this.memory = request.socket && new CallMemory(memory, request.socket);
    this.host = host;
    this.request = request;
    this.response = response;
    this.method = method;
    this.client = request.socket && clientOf(request.socket);
    response.on("close", () => {
      if (!response.writableFinished) this.cancel();
      this.countUnread(-this.unreadBytes);
    });
  }

  /**
   * Runs `runHandler`. If the timeout in the Grpc-Timeout header expires first, or the request is cut off, cancels the
   * call and rejects; `runHandler` must then send nothing more.
   */
  async withDeadline(runHandler: () => Promise<void>): Promise<void> {
    const timeoutMs = this.timeoutMs();
    if (isExpired(timeoutMs)) throw deadlineError();
    const handlerDone = runHandler();
    const timer =
      timeoutMs === undefined ? undefined : this.host.clock.after(timeoutMs, () => this.abort(deadlineError()));
    try {
      await Promise.race([handlerDone, this.aborted.promise]);
    } finally {
      timer?.cancel();
      if (this.isCancelled) handlerDone.catch(rethrowBug); // nothing else awaits it now
    }
  }

  private abort(error: RpcError): void {
    this.cancel();
    this.aborted.reject(error);
  }

  private timeoutMs(): number | undefined {
    const header = this.metadata("grpc-timeout");
    if (header === undefined) return undefined;
    const timeoutMs = readTimeout(header);
    if (timeoutMs === undefined) throw new RpcError("invalid-argument", `invalid grpc-timeout: ${header}`);
    return timeoutMs > DELAY_MS_MAX ? undefined : timeoutMs;
  }

  private cancel(): void {
    this.isCancelled = true;
    this.memory?.close();
    for (const listener of this.cancelListeners.splice(0)) listener();
  }

  /** Counts `length` characters of the request. Throws RpcError if there is no room for it. */
  holdText(length: number, { isIncomplete }: { readonly isIncomplete: boolean }): void {
    this.host.checkGarbage();
    const { memory } = this;
    const change = length - this.heldBytes;
    if (length <= TINY_REQUEST_BYTES) memory?.countRequest(change);
    else if (memory?.admitRequest(change) === false) throw tooManyRequestsError();
    // A complete request is in memory again after it is parsed.
    const parsedBytes = isIncomplete ? 0 : length;
    memory?.countRequest(parsedBytes);
    this.heldBytes = length + parsedBytes;
    memory?.awaitData(isIncomplete && length > TINY_REQUEST_BYTES ? () => this.cutOff() : undefined);
  }

  /** Rejects a request whose client has stopped sending, and frees the part that has arrived. */
  private cutOff(): void {
    this.response.once("finish", () => this.request.destroy());
    this.abort(tooManyRequestsError());
  }

  private countUnread(bytes: number): void {
    const change = this.response.destroyed ? -this.unreadBytes : bytes;
    this.unreadBytes += change;
    this.memory?.account.add("unread", change);
  }

  /**
   * Writes a part of the response, which counts as unread until the connection has taken it. It takes bytes, because a
   * socket would keep a string together with a copy of three times its length. They must not come from the pool of
   * Buffer, because they would keep a whole block of it.
   */
  writePart(bytes: Uint8Array): void {
    const { length } = bytes;
    this.countUnread(length);
    this.response.write(bytes, () => this.countUnread(-length));
  }

  /** Sets `requestBytes` to the message's size in protobuf. Throws RpcError if it is too large. */
  setRequest(message: MessageShape<DescMessage>, characters: number, messageBytesMax: number): void {
    this.requestBytes = characters < SMALL_CHARACTERS_MAX ? characters : toBinary(this.method.input, message).length;
    if (this.requestBytes > messageBytesMax) throw tooLarge(this.requestBytes, messageBytesMax);
  }

  metadata(name: string): string | undefined {
    const value = this.request.headers[METADATA_PREFIX + name] ?? this.request.headers[name];
    return Array.isArray(value) ? value[0] : value;
  }

  onCancel(listener: () => void): void {
    if (this.isCancelled) listener();
    else this.cancelListeners.push(listener);
  }

  get writable(): boolean {
    return this.lastQueuedWrite === undefined && !this.response.writableNeedDrain;
  }

  send(message: Answer<AnyMessageInit>): void {
    if (this.isCancelled) return;
    if (!this.response.headersSent) {
      this.response.writeHead(200, { "content-type": "application/json" });
      this.response.flushHeaders();
    }
    const { output } = this.method;
    if (message instanceof Encoded) {
      const chunks = [...message.chunks]; // they may be read twice
      this.countUnread(message.length);
      this.queueLine(
        () => jsonChunks(output, chunks),
        () => {
          this.countUnread(-message.length);
          message.release();
        },
      );
    } else if (this.lastQueuedWrite !== undefined) this.queueLine(() => [encodeText(toJsonText(output, message))]);
    else this.writePart(encodeText(`{"result":${toJsonText(output, message)}}\n`));
  }

  /** Resolves when all queued lines are written, so that the response may be ended. */
  async waitForQueuedLines(): Promise<void> {
    while (this.lastQueuedWrite !== undefined) await this.lastQueuedWrite;
  }

  private queueLine(json: () => Iterable<Uint8Array>, done?: () => void): void {
    const writing = this.writeLine(json, { after: this.lastQueuedWrite }).finally(() => {
      if (this.lastQueuedWrite === writing) this.lastQueuedWrite = undefined;
      done?.();
    });
    this.lastQueuedWrite = writing;
  }

  /**
   * Writes a line as one HTTP chunk. A chunk starts with its length, so `json` is generated twice: once to measure it
   * and once to write it. The whole text is never in memory.
   */
  private async writeLine(
    json: () => Iterable<Uint8Array>,
    { after }: { readonly after: Promise<void> | undefined },
  ): Promise<void> {
    await after;
    const { response } = this;
    if (!isChunked(response)) return this.writeToStream(asLine(json()));
    const bytes = await this.measure(asLine(json()));
    if (this.isCancelled) return;
    beginChunk(response, bytes);
    await this.writeToStream(asLine(json()));
    // Nothing can follow an incomplete chunk.
    if (this.isCancelled) response.destroy();
    else endChunk(response);
  }

  /** The total bytes of the chunks, unless the call is cancelled. */
  private async measure(chunks: Iterable<Uint8Array>): Promise<number> {
    let bytes = 0;
    for (const chunk of chunks) {
      if (this.isCancelled) break;
      bytes += chunk.length;
      await this.host.scheduler.nextTurn();
    }
    return bytes;
  }

  /** Like `write`, but a stream waits for its client without a timeout. */
  private async writeToStream(chunks: Iterable<Uint8Array>): Promise<void> {
    for (const chunk of chunks) {
      if (this.isCancelled) return;
      this.writePart(chunk);
      await this.host.scheduler.nextTurn();
      await this.waitForDrain();
    }
  }

  /**
   * Writes a response, one chunk per event loop iteration, so that a fast client cannot block the event loop. Stops
   * when the call is cancelled. Rejects with RpcError if the client stalls; see Encoded for `compactionWait`.
   */
  async write(chunks: Iterable<Uint8Array>, compactionWait?: () => CompactionWait): Promise<void> {
    const backlogBytes = (): Promise<number> =>
      this.response.backlogBytes?.() ?? this.host.sendQueues.bytesOf(this.request.socket);
    const reader = compactionWait && { compactionWait, backlogBytes };
    for (const chunk of chunks) {
      this.writePart(chunk);
      await this.host.scheduler.nextTurn();
      await drainWithTimeout(this, this.host.clock, reader);
      if (this.isCancelled) return;
    }
  }

  sendSeries(series: PreparedSeries<AnyMessageInit>): void {
    for (const message of series.messages()) this.send(message);
  }

  async drain(): Promise<void> {
    await this.waitForQueuedLines();
    await this.waitForDrain();
  }

  private waitForDrain(): Promise<void> {
    if (!this.response.writableNeedDrain || this.isCancelled) return Promise.resolve();
    return new Promise((resolve) => {
      this.response.once("drain", resolve);
      this.onCancel(resolve);
    });
  }
}

function* asLine(chunks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  yield encodeText('{"result":');
  yield* chunks;
  yield encodeText("}\n");
}

/** Rethrows an AssertionError, so that the unhandled rejection stops the process. */
function rethrowBug(error: unknown): void {
  if (error instanceof AssertionError) throw error;
}

function tooLarge(bytes: number, bytesMax: number): RpcError {
  return new RpcError("resource-exhausted", `grpc: received message larger than max (${bytes} vs. ${bytesMax})`);
}

/** Counts and returns the Content-Length, so that a body without room is rejected before it is read. */
function admitDeclaredLength({ headers }: HttpRequest, call: JsonCall, messageBytesMax: number): number {
  const length = Math.min(Number(headers["content-length"] ?? 0), JSON_FACTOR * messageBytesMax);
  call.holdText(length, { isIncomplete: true });
  return length;
}

/** Reads the whole body. Rejects with RpcError if it is too long, if memory is short, or if the client disconnects. */
export async function readBody(request: HttpRequest, call: JsonCall, messageBytesMax: number): Promise<string> {
  const expected = admitDeclaredLength(request, call, messageBytesMax);
  let text = "";
  for await (const chunk of decodeUtf8Chunks(request)) {
    text += chunk;
    if (text.length > JSON_FACTOR * messageBytesMax) throw tooLarge(text.length, messageBytesMax);
    call.holdText(Math.max(expected, text.length), { isIncomplete: true });
  }
  call.holdText(text.length, { isIncomplete: false });
  return text;
}

/** Yields each JSON object of a request body as it arrives. */
export async function* bodyObjects(
  request: HttpRequest,
  call: JsonCall,
  messageBytesMax: number,
): AsyncGenerator<string, void, undefined> {
  const splitter = new ObjectSplitter();
  /** The suspended handler keeps its last request until the next one. */
  let lastLength = 0;
  let expected = admitDeclaredLength(request, call, messageBytesMax);
  for await (const chunk of decodeUtf8Chunks(request)) {
    for (const object of splitter.push(chunk)) {
      [lastLength, expected] = [object.length, 0];
      call.holdText(lastLength, { isIncomplete: false });
      yield object;
    }
    if (splitter.rest.length > JSON_FACTOR * messageBytesMax) throw tooLarge(splitter.rest.length, messageBytesMax);
    call.holdText(lastLength + Math.max(expected, splitter.rest.length), {
      isIncomplete: splitter.rest.length > TINY_REQUEST_BYTES,
    });
  }
  if (splitter.rest.trim() !== "") yield splitter.rest; // the decoder will report the syntax error
}

async function* decodeUtf8Chunks(request: HttpRequest): AsyncGenerator<string, void, undefined> {
  const decoder = new StringDecoder("utf8");
  try {
    for await (const bytes of request.iterator({ destroyOnReturn: false })) yield decoder.write(bytes);
  } catch {
    throw cancelledError();
  }
  yield decoder.end();
}

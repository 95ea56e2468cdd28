// A minimal gRPC client over node:http2 that exchanges raw bytes and reports the status. It has low overhead, and never
// retries or reconnects, so tests see every failure.
import http2 from "node:http2";
import { certificatesFor } from "./certificates.ts";

/**
 * The response to a unary call. If `origin` is "connection", the server didn't respond, so the outcome of a write is
 * unknown.
 */
export type Answer =
  | { readonly ok: true; readonly bytes: Buffer }
  | {
      readonly ok: false;
      readonly code: number;
      readonly message: string;
      readonly origin: "server" | "connection";
    };

export type Failure = Extract<Answer, { readonly ok: false }>;

const DEADLINE_EXCEEDED = 4;
const UNAVAILABLE = 14;

/** The callbacks of a stream. `onEnd` is called once, with code 0 if the server ended the stream without an error. */
export interface StreamListener {
  onMessage(bytes: Buffer): void;
  onEnd(failure: Omit<Failure, "ok">): void;
}

/** A stream of messages in both directions. */
export interface MessageStream {
  send(message: Uint8Array): void;
  /** Pauses and resumes reading, to imitate a slow client. */
  pause(): void;
  resume(): void;
  /** Ends our side. */
  end(): void;
  /** Ends both sides at once. */
  cancel(): void;
}

const WINDOW_BYTES = 8 * 1024 * 1024;

/** One HTTP/2 connection. */
export class Channel {
  readonly #session: http2.ClientHttp2Session;
  readonly #authority: string;
  #lost: string | undefined;

  private constructor(session: http2.ClientHttp2Session, authority: string) {
    this.#session = session;
    this.#authority = authority;
    session.on("error", (error) => {
      this.#lost ??= error.message;
    });
    session.on("close", () => {
      this.#lost ??= "the connection is closed";
    });
  }

  /**
   * Connects to an address such as "http://127.0.0.1:2379"; rejects when that fails, or takes longer than `timeoutMs`.
   */
  static connect(url: string, { timeoutMs }: { readonly timeoutMs?: number } = {}): Promise<Channel> {
    const settings = { initialWindowSize: WINDOW_BYTES, enablePush: false };
    const abandoned = new AbortController();
    const options = { settings, signal: abandoned.signal, ...certificatesFor(url) };
    const session = http2.connect(url, options);
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        reject(new Error(`no connection to ${url} in ${timeoutMs} ms`));
        abandoned.abort();
      };
      const deadline = timeoutMs === undefined ? undefined : setTimeout(giveUp, timeoutMs).unref();
      session.once("error", reject);
      session.once("connect", () => {
        clearTimeout(deadline);
        session.off("error", reject);
        session.setLocalWindowSize(WINDOW_BYTES);
        resolve(new Channel(session, new URL(url).host));
      });
    });
  }

  get isOpen(): boolean {
    return this.#lost === undefined && !this.#session.closed && !this.#session.destroyed;
  }

  /** One call, for example of "/etcdserverpb.KV/Put", as the user of `token`. Never rejects. */
  call(
    path: string,
    message: Uint8Array,
    { timeoutMs = 10_000, token }: { readonly timeoutMs?: number; readonly token?: string | undefined } = {},
  ): Promise<Answer> {
    return new Promise((resolve) => {
      let answer: Buffer | undefined;
      const listener: StreamListener = {
        onMessage: (bytes) => {
          answer = bytes;
        },
        onEnd: (end) => {
          clearTimeout(deadline);
          if (end.code !== 0) resolve({ ok: false, ...end });
          else if (answer !== undefined) resolve({ ok: true, bytes: answer });
          else resolve({ ok: false, code: 13, message: "a unary call returned no message", origin: "server" });
        },
      };
      const stream = this.stream(path, listener, { token });
      const deadline = setTimeout(() => {
        resolve({ ok: false, code: DEADLINE_EXCEEDED, message: `no answer in ${timeoutMs} ms`, origin: "connection" });
        stream.cancel();
      }, timeoutMs);
      stream.send(message);
      stream.end();
    });
  }

  /** Opens a stream, for example of "/etcdserverpb.Watch/Watch". */
  stream(
    path: string,
    listener: StreamListener,
    { token }: { readonly token?: string | undefined } = {},
  ): MessageStream {
    if (!this.isOpen) return lostStream(listener, this.#lost ?? "the connection is closed");
    const request = this.#session.request({
      ":method": "POST",
      ":path": path,
      ":authority": this.#authority,
      te: "trailers",
      "content-type": "application/grpc",
      ...(token !== undefined && { token }),
    });
    return new OpenStream(request, listener);
  }

  close(): void {
    this.#session.destroy();
  }
}

class OpenStream implements MessageStream {
  readonly #request: http2.ClientHttp2Stream;

  constructor(request: http2.ClientHttp2Stream, listener: StreamListener) {
    this.#request = request;
    const frames = new Frames();
    let status: Omit<Failure, "ok"> | undefined;
    let ended = false;
    const end = (failure: Omit<Failure, "ok">): void => {
      if (ended) return;
      ended = true;
      listener.onEnd(failure);
    };
    request.on("response", (headers) => {
      status = statusOf(headers) ?? status;
      const http = headers[":status"];
      if (http !== 200) status = { code: 2, message: `HTTP status ${http}`, origin: "server" };
    });
    request.on("trailers", (trailers) => {
      status = statusOf(trailers) ?? status;
    });
    request.on("data", (chunk: Buffer) => {
      for (const message of frames.add(chunk)) listener.onMessage(message);
    });
    request.on("error", (error) => end(status ?? lost(error.message)));
    request.on("close", () => end(status ?? lost("the stream was cut off")));
  }

  send(message: Uint8Array): void {
    const frame = Buffer.allocUnsafe(5 + message.length);
    frame[0] = 0;
    frame.writeUInt32BE(message.length, 1);
    frame.set(message, 5);
    if (!this.#request.destroyed && !this.#request.writableEnded) this.#request.write(frame);
  }

  pause(): void {
    this.#request.pause();
  }

  resume(): void {
    this.#request.resume();
  }

  end(): void {
    this.#request.end();
  }

  cancel(): void {
    this.#request.close(http2.constants.NGHTTP2_CANCEL);
  }
}

/** Splits the received bytes into messages. Each is preceded by a flag (0: not compressed) and its length. */
class Frames {
  #chunks: Buffer[] = [];
  #bytes = 0;
  /**
   * No message is complete before this many bytes have arrived. Joining the chunks earlier would take quadratic time.
   */
  #needed = 5;

  add(chunk: Buffer): Buffer[] {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#needed) return [];
    let rest = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    const messages: Buffer[] = [];
    for (;;) {
      this.#needed = rest.length < 5 ? 5 : 5 + rest.readUInt32BE(1);
      if (rest.length < this.#needed) break;
      messages.push(rest.subarray(5, this.#needed));
      rest = rest.subarray(this.#needed);
    }
    this.#chunks = rest.length === 0 ? [] : [rest];
    this.#bytes = rest.length;
    return messages;
  }
}

function statusOf(headers: http2.IncomingHttpHeaders): Omit<Failure, "ok"> | undefined {
  const code = headers["grpc-status"];
  if (code === undefined) return undefined;
  const message = headers["grpc-message"];
  return { code: Number(code), message: decodeURIComponent(String(message ?? "")), origin: "server" };
}

function lost(message: string): Omit<Failure, "ok"> {
  return { code: UNAVAILABLE, message, origin: "connection" };
}

function lostStream(listener: StreamListener, message: string): MessageStream {
  setImmediate(() => listener.onEnd(lost(message)));
  return { send() {}, pause() {}, resume() {}, end() {}, cancel() {} };
}

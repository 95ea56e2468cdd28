// An HTTP/1.1 client for one connection to a peer port, with one request at a time.
//
// The node:http client is unsuitable. `keelson/testing` runs this code in its users' tests, where libraries such as
// nock and msw intercept every request of that module. And `fetch` refuses ports that browsers refuse, such as 6000.
import type { Duplex } from "node:stream";

export interface HttpRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly authorization: string | undefined;
  readonly body: string;
}

export interface HttpResponse {
  readonly status: number;
  /** By name in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Buffer;
}

/** Twice the size of the longest recording (src/server/ui/recorder.ts), and far more than a list of members. */
const RECEIVED_BYTES_MAX = 4 * 1024 * 1024;
/** The size limit for the header section, and for each chunk size line. */
const HEAD_BYTES_MAX = 16_384;
const CRLF = "\r\n";

export class HttpConnection {
  readonly #socket: Duplex;
  #unread: Buffer[] = [];
  #unreadBytes = 0;
  #receivedBytes = 0;
  #hasEnded = false;
  /** Resumes the reader that waits for bytes. */
  #wake: (() => void) | undefined;

  /** The caller handles the socket's errors, and closes it. */
  constructor(socket: Duplex) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => {
      this.#receivedBytes += chunk.length;
      if (this.#receivedBytes > RECEIVED_BYTES_MAX) return void socket.destroy(new Error("the response is too long"));
      this.#unread.push(chunk);
      this.#unreadBytes += chunk.length;
      this.#wake?.();
    });
    socket.on("close", () => {
      this.#hasEnded = true;
      this.#wake?.();
    });
  }

  /** Rejects if the response is malformed, and with the code ECONNRESET if the connection closes before its end. */
  async send({ method, path, authorization, body }: HttpRequest): Promise<HttpResponse> {
    if (/[^!-~]/.test(path)) throw new TypeError("the path of a request has unescaped characters");
    const lines = [`${method} ${path} HTTP/1.1`, "host: localhost"];
    if (authorization !== undefined) lines.push(`authorization: ${authorization}`);
    if (method === "POST") lines.push(`content-length: ${Buffer.byteLength(body)}`);
    if (this.#socket.writable) this.#socket.write([...lines, "", body].join(CRLF));
    const [statusLine = "", ...fields] = (await this.#readUntil(CRLF + CRLF)).split(CRLF);
    const status = Number(match(/^HTTP\/1\.[01] (\d{3})/, statusLine));
    const headers = new Map(
      fields.map((field) => {
        const name = match(/^([^:]+):/, field);
        return [name.toLowerCase(), field.slice(name.length + 1).trim()];
      }),
    );
    return { status, headers, body: await this.#readBody(headers) };
  }

  async #readBody(headers: HttpResponse["headers"]): Promise<Buffer> {
    if (headers.get("transfer-encoding")?.toLowerCase() === "chunked") return this.#readChunks();
    const length = headers.get("content-length");
    if (length !== undefined) return this.#read(Number(match(/^(\d+)$/, length)));
    while (!this.#socket.readableEnded) await this.#awaitBytes();
    return this.#take(this.#unreadBytes);
  }

  async #readChunks(): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for (;;) {
      const length = Number.parseInt(match(/^([0-9a-f]+)(;|$)/i, await this.#readUntil(CRLF)), 16);
      if (length === 0) break;
      chunks.push(await this.#read(length));
      if ((await this.#readUntil(CRLF)) !== "") throw malformed();
    }
    let trailer = await this.#readUntil(CRLF);
    while (trailer !== "") trailer = await this.#readUntil(CRLF);
    return Buffer.concat(chunks);
  }

  /** Consumes the delimiter, and returns the text before it. */
  async #readUntil(delimiter: string): Promise<string> {
    for (;;) {
      const at = this.#concatUnread().indexOf(delimiter);
      if (at !== -1) return this.#take(at + delimiter.length).toString("latin1", 0, at);
      if (this.#unreadBytes > HEAD_BYTES_MAX) throw malformed();
      await this.#awaitBytes();
    }
  }

  async #read(length: number): Promise<Buffer> {
    while (this.#unreadBytes < length) await this.#awaitBytes();
    return this.#take(length);
  }

  #take(length: number): Buffer {
    const bytes = this.#concatUnread();
    this.#unread = [bytes.subarray(length)];
    this.#unreadBytes -= length;
    return bytes.subarray(0, length);
  }

  #concatUnread(): Buffer {
    const [first, second] = this.#unread;
    const bytes = first !== undefined && second === undefined ? first : Buffer.concat(this.#unread);
    this.#unread = [bytes];
    return bytes;
  }

  /** Also resolves once when the connection closes. */
  #awaitBytes(): Promise<void> {
    if (this.#hasEnded) throw Object.assign(new Error("the response is incomplete"), { code: "ECONNRESET" });
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

/** The first group of the pattern. Throws if the text doesn't match. */
function match(pattern: RegExp, text: string): string {
  const group = pattern.exec(text)?.[1];
  if (group === undefined) throw malformed();
  return group;
}

function malformed(): Error {
  return new Error("the response is not valid HTTP");
}

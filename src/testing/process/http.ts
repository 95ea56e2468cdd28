// Simulates HTTP within a run. `fetch` reaches the service or app whose name matches the URL's host. As with service
// calls, requests and responses are delivered whole rather than streamed.
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { type Duplex, duplexPair } from "node:stream";
import { buffer } from "node:stream/consumers";
import {
  ConnectionError,
  currentIncarnation,
  failOnAssertion,
  type Incarnation,
  type Patches,
  RemoteCalls,
  type SeedRun,
} from "../../lab/engine/index.ts";
import type { CallLog } from "../calls/call-log.ts";
import { valueText } from "../calls/call-text.ts";
import { findCallSite, framesBelow } from "../frames.ts";
import { refuse, usesRealNetwork } from "../guards/real-network.ts";

/** The body is in Latin-1, which keeps all bytes. */
interface Message {
  readonly headers: [string, string][];
  readonly body: string;
}
type HttpRequest = Message & { readonly method: string; readonly url: string };
type HttpResponse = Message & { readonly status: number };

interface Host {
  readonly calls: RemoteCalls;
  answer(request: HttpRequest): Promise<HttpResponse>;
}

/** Stands in for the listening socket of a server. */
interface Listener {
  /** The key in `#hosts`. */
  readonly address: string;
  connections: number;
  /** Set by `server.close`. Completes that call when there are no more connections. */
  onDrained?: () => void;
}

const FIRST_FREE_PORT = 40_000;

export class VirtualHttp {
  readonly #run: SeedRun;
  readonly #log: CallLog;
  /** Services by their names, and the servers of apps by "name:port". */
  readonly #hosts = new Map<string, Host>();
  /** The servers that are listening, or are waiting for their connections to close. */
  readonly #listeners = new WeakMap<object, Listener>();
  #nextPort = FIRST_FREE_PORT;

  constructor(run: SeedRun, log: CallLog) {
    this.#run = run;
    this.#log = log;
  }

  serve(service: Incarnation, handle: (request: Request) => unknown, isUnreliable: boolean): void {
    const answer = async ({ url, body, ...init }: HttpRequest): Promise<HttpResponse> => {
      const response = await failOnAssertion(() => handle(new Request(url, { ...init, body: bytesOf(body) })));
      if (response instanceof Response) return { status: response.status, ...(await messageOf(response)) };
      const error = new TypeError(`${service.name}.fetch must return a Response, but returned ${valueText(response)}`);
      service.fail(error);
      throw error;
    };
    this.#hosts.set(service.name.toLowerCase(), { calls: this.#callsTo(service, isUnreliable), answer });
  }

  replaceGlobals(patches: Patches): void {
    patches.wrap(globalThis, "fetch", (original) => {
      const fetch = async (...args: unknown[]): Promise<unknown> => {
        const caller = currentIncarnation();
        if (caller === undefined || !usesRealNetwork(original, args[0])) return await original(...args);
        return await this.#fetch(caller, Reflect.construct(Request, args), framesBelow(fetch));
      };
      return fetch;
    });
    const listen = this.#listen.bind(this);
    patches.wrap(
      net.Server.prototype,
      "listen",
      (original) =>
        function (...args) {
          const owner = currentIncarnation();
          return owner !== undefined && this instanceof http.Server
            ? listen(owner, this, args)
            : original.apply(this, args);
        },
    );
    const close = this.#close.bind(this);
    patches.wrap(
      net.Server.prototype,
      "close",
      (original) =>
        function (...args) {
          return close(this as net.Server, args[0], () => original.call(this)) ?? original.apply(this, args);
        },
    );
  }

  async #fetch(caller: Incarnation, fetchRequest: Request, frames: readonly string[]): Promise<Response> {
    const { method, url } = fetchRequest;
    const { hostname, port } = new URL(url);
    const localAddress = /^(localhost|127\.0\.0\.1)$/.test(hostname)
      ? `${caller.name.toLowerCase()}:${port || 80}`
      : "";
    const find = (): Host | undefined =>
      this.#hosts.get(localAddress) ?? this.#hosts.get(`${hostname}:${port || 80}`) ?? this.#hosts.get(hostname);
    const isApp = this.#run.processes.some(({ name, kind }) => kind === "app" && name.toLowerCase() === hostname);
    if (find() === undefined && !isApp)
      refuse(caller, frames, `Handle it with sim.service("${hostname}", { fetch: (request) => new Response() }).`);

    const request = { method, url, ...(await messageOf(fetchRequest)) };
    const invoke = async (): Promise<HttpResponse> => {
      const host = find();
      if (host)
        return await host.calls.call(caller, {
          name: "fetch",
          request,
          signal: fetchRequest.signal,
          execute: () => host.answer(request),
        });
      await this.#run.sleep(1);
      throw new ConnectionError("connect", "ECONNREFUSED");
    };
    const call = { method: "fetch", site: findCallSite(frames), text: `${method} ${url}${bodyText(request)}` };
    try {
      const { body, ...init } = await this.#log.call(caller, call, {
        invoke,
        textOf: (response) => response.status + bodyText(response),
      });
      return Object.defineProperty(new Response(bytesOf(body), init), "url", { value: url });
    } catch (cause) {
      throw fetchRequest.signal.aborted ? fetchRequest.signal.reason : new TypeError("fetch failed", { cause });
    }
  }

  #listen(owner: Incarnation, server: http.Server, args: readonly unknown[]): http.Server {
    const port = Number(Object(args[0]).port ?? args[0]) || this.#nextPort++;
    const address = `${owner.name.toLowerCase()}:${port}`;
    if (owner.isDead) return server;
    if (this.#hosts.has(address)) {
      const error = Object.assign(new Error(`listen EADDRINUSE ${address}`), { code: "EADDRINUSE" });
      owner.nextTurn(() => server.emit("error", error));
      return server;
    }
    const listener: Listener = { address, connections: 0 };
    this.#listeners.set(server, listener);
    this.#hosts.set(address, {
      calls: this.#callsTo(owner, true),
      answer: (request) => sendToServer({ server, listener, owner }, request),
    });
    const isOpen = (): boolean => listener.onDrained === undefined;
    const method = (value: unknown): PropertyDescriptor => ({ value, configurable: true, writable: true });
    Object.defineProperties(server, {
      listening: { get: isOpen, configurable: true },
      address: method(() => (isOpen() ? { address: "127.0.0.1", family: "IPv4", port } : null)),
      getConnections: method((done: (error: null, count: number) => void) => {
        process.nextTick(done, null, listener.connections);
        return server;
      }),
    });
    owner.onDeath(() => owner.runInContext(() => server.removeAllListeners("close").close()));
    const onListening = args.at(-1);
    if (typeof onListening === "function") server.once("listening", onListening as () => void);
    owner.nextTurn(() => server.listening && server.emit("listening"));
    return server;
  }

  /** Closes a simulated server, and returns undefined for any other. `emitClose` is Node's `close`. */
  #close(server: net.Server, done: unknown, emitClose: () => void): net.Server | undefined {
    const listener = this.#listeners.get(server);
    if (listener === undefined) return undefined;
    const isClosing = listener.onDrained !== undefined;
    const notRunning = () => Object.assign(new Error("Server is not running."), { code: "ERR_SERVER_NOT_RUNNING" });
    if (typeof done === "function") server.once("close", () => (isClosing ? done(notRunning()) : done()));
    if (isClosing) return server;
    this.#hosts.delete(listener.address);
    listener.onDrained = () => {
      if (this.#listeners.get(server) === listener) this.#listeners.delete(server);
      emitClose();
    };
    if (listener.connections === 0) listener.onDrained();
    return server;
  }

  #callsTo(server: Incarnation, isUnreliable: boolean): RemoteCalls {
    return new RemoteCalls(this.#run.network, server, { isUnreliable, sending: (wire) => this.#log.sending(wire) });
  }
}

/** Passes a request to a server of the calling process, over a connection in memory. */
async function sendToServer(
  { server, listener, owner }: { server: http.Server; listener: Listener; owner: Incarnation },
  { url, method, headers, body }: HttpRequest,
): Promise<HttpResponse> {
  const [clientEnd, serverEnd] = duplexPair();
  const close = (): void => owner.runInContext(() => void [clientEnd.destroy(), serverEnd.destroy()]);
  const forgetDeath = owner.onDeath(close);
  listener.connections++;
  serverEnd.on("close", () => {
    clientEnd.push(null);
    if (--listener.connections === 0 && !owner.isDead) listener.onDrained?.();
  });
  const chainableNoop = (): Duplex => serverEnd;
  server.emit(
    "connection",
    Object.assign(serverEnd, {
      remoteAddress: "127.0.0.1",
      setTimeout: chainableNoop,
      setNoDelay: chainableNoop,
      setKeepAlive: chainableNoop,
    }),
  );
  const options = {
    method,
    headers: Object.fromEntries(headers),
    protocol: "http:",
    createConnection: () => clientEnd,
  };
  try {
    const request = new http.ClientRequest({ ...urlParts(url), ...options }).on("error", () => undefined);
    if (body !== "") request.setHeader("content-length", body.length);
    const [response] = (await once(request.end(bytesOf(body)), "response")) as [http.IncomingMessage];
    const { date: _realTime, ...fields } = response.headersDistinct;
    return {
      status: response.statusCode ?? 0,
      headers: Object.entries(fields).flatMap(([name, values = []]) =>
        values.map((value): [string, string] => [name, value]),
      ),
      body: (await buffer(response)).toString("latin1"),
    };
  } finally {
    forgetDeath();
    close();
  }
}

function urlParts(url: string): http.RequestOptions {
  const { hostname, port, pathname, search } = new URL(url);
  return { hostname, port, path: pathname + search };
}

async function messageOf(message: Request | Response): Promise<Message> {
  const headers = new Headers(message.headers);
  const body = Buffer.from(await message.arrayBuffer()).toString("latin1");
  // Node chooses the boundary of a form with real random bytes. Its replacement has the same length.
  const type = headers.get("content-type") ?? "";
  const boundary = /^multipart\/form-data; boundary=(-+formdata-undici-\d+)$/.exec(type)?.[1];
  if (boundary === undefined) return { headers: [...headers], body };
  const fixed = boundary.replaceAll(/\d/g, "0");
  headers.set("content-type", type.replace(boundary, fixed));
  return { headers: [...headers], body: body.replaceAll(boundary, fixed) };
}

function bytesOf(body: string): Buffer<ArrayBuffer> | null {
  return body === "" ? null : Buffer.from(body, "latin1");
}

function bodyText({ body }: Message): string {
  return body === "" ? "" : ` ${valueText(bytesOf(body))}`;
}

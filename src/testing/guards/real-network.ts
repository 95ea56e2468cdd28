// Blocks real network I/O in simulated code. Faults trigger rare code paths, which might send a real alert or payment.
// This guard therefore runs in every seed, and fails before anything is sent.
import { ChildProcess } from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import http from "node:http";
import net from "node:net";
import { currentIncarnation, type Incarnation, type Patches } from "../../lab/engine/index.ts";
import { refuseCalls, refuseWork, USE_A_FAKE } from "./real-work.ts";

interface Guard {
  readonly action: string;
  /** Defaults to the advice for the library that makes the call. */
  readonly remedy?: string;
  readonly isReal?: (receiver: never) => boolean;
}

const SOCKET = "used a real socket";
const LOOKUP = "looked up a real host";

/** The first entry that matches a stack frame of the call supplies the advice. */
const REMEDIES: readonly { readonly frame: RegExp; readonly remedy: string }[] = [
  {
    frame: /node_modules[\\/](etcd3|@grpc[\\/]grpc-js)[\\/]/,
    remedy:
      "gRPC libraries aren't simulated, so etcd3 can't reach the simulated members. For etcd's API, use the Client of " +
      "keelson. Replace the client of any other service with a fake from sim.service().",
  },
  {
    frame: /node:(_http_(agent|client)|https?):/,
    remedy:
      'Only the global fetch is simulated as an HTTP client; axios uses it with the option adapter: "fetch". ' +
      "Handle it with sim.service(host, { fetch }). If a library can't use fetch, replace the library with a fake " +
      "from sim.service().",
  },
];
const SOCKET_REMEDY =
  "Sockets aren't simulated. Replace the code or library that uses them with a fake from sim.service().";
const SERVER_REMEDY = "Only a node:http server can listen in a simulation, without TLS or HTTP/2.";

export function refuseRealNetwork(patches: Patches): void {
  const guard = (owner: object, names: readonly string[], { action, remedy, isReal }: Guard): void =>
    refuseCalls(patches, owner, names, (frames) => ({ action, remedy: remedy ?? remedyFor(frames) }), isReal);
  guard(net.Socket.prototype, ["connect"], { action: SOCKET });
  guard(net.Server.prototype, ["listen"], { action: SOCKET, remedy: SERVER_REMEDY });
  guard(dgram.Socket.prototype, ["bind", "connect", "send"], { action: SOCKET });
  // Connections from before the run. Standard output may be a socket, too, but has no port.
  guard(net.Socket.prototype, ["write", "end"], {
    action: SOCKET,
    isReal: (socket: net.Socket) => socket.remotePort !== undefined,
  });
  guard(http.Agent.prototype, ["reuseSocket"], { action: SOCKET });
  guard(ChildProcess.prototype, ["spawn"], { action: "started a real process or thread", remedy: USE_A_FAKE });
  for (const owner of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype])
    guard(
      owner,
      Object.getOwnPropertyNames(owner).filter((name) => /^(lookup|resolve|reverse)/.test(name)),
      { action: LOOKUP },
    );
  answerLocalhost(patches);
}

/** Fails the seed because the caller used a real socket. */
export function refuse(caller: Incarnation, frames: readonly string[], remedy: string): never {
  refuseWork(caller, { action: SOCKET, remedy }, frames);
}

function remedyFor(frames: readonly string[]): string {
  return REMEDIES.find(({ frame }) => frames.some((each) => frame.test(each)))?.remedy ?? SOCKET_REMEDY;
}

/** False for a URL such as `data:`, and if the test has mocked `fetch` or its dispatcher. */
export function usesRealNetwork(fetch: unknown, resource: unknown): boolean {
  const dispatcher = Reflect.get(globalThis, Symbol.for("undici.globalDispatcher.1"));
  const isBuiltInFetch = Function.prototype.toString.call(fetch).includes("internal/deps/undici");
  return (
    isBuiltInFetch && dispatcher?.isMockActive !== true && /^\s*https?:/i.test(String(Object(resource).url ?? resource))
  );
}

/** Resolves "localhost" without DNS, because Fastify looks it up before listening. */
function answerLocalhost(patches: Patches): void {
  patches.wrap(dns, "lookup", (original) => (...args) => {
    const [host, options, done] = args;
    const caller = currentIncarnation();
    if (caller === undefined || host !== "localhost" || !Object(options).all || typeof done !== "function")
      return original(...args);
    return caller.nextTurn(() => done(null, [{ address: "127.0.0.1", family: 4 }]));
  });
}

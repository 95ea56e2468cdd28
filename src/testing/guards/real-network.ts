// The refusal of real network I/O in simulated code. Faults exist to reach rare paths, and such a path may send an alert
// or a payment. So this guard runs in every seed, and acts before anything is sent.
import { ChildProcess } from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import http from "node:http";
import net from "node:net";
import { currentIncarnation, type Incarnation, type Patches } from "../../lab/engine/index.ts";
import { framesBelow } from "../frames.ts";
import { realWorkError, USE_A_FAKE } from "./real-work.ts";

const SOCKET = "used a real socket";
const LOOKUP = "looked up a real host";

export function refuseRealNetwork(patches: Patches): void {
  const guard = (owner: object, names: readonly string[], deed: string, isReal = (_receiver: never) => true): void => {
    for (const name of names)
      patches.wrap(
        owner as Record<string, unknown>,
        name,
        (original) =>
          function guarded(...args) {
            const caller = currentIncarnation();
            if (caller !== undefined && isReal(this as never)) refuse(caller, framesBelow(guarded), USE_A_FAKE, deed);
            return original.apply(this, args);
          },
      );
  };
  guard(net.Socket.prototype, ["connect"], SOCKET);
  guard(net.Server.prototype, ["listen"], SOCKET);
  guard(dgram.Socket.prototype, ["bind", "connect", "send"], SOCKET);
  // Connections from before the run. Standard output may be a socket, too, but has no port.
  guard(net.Socket.prototype, ["write", "end"], SOCKET, (socket: net.Socket) => socket.remotePort !== undefined);
  guard(http.Agent.prototype, ["reuseSocket"], SOCKET);
  guard(ChildProcess.prototype, ["spawn"], "started a real process or thread");
  for (const owner of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype])
    guard(
      owner,
      Object.getOwnPropertyNames(owner).filter((name) => /^(lookup|resolve|reverse)/.test(name)),
      LOOKUP,
    );
  answerLocalhost(patches);
}

/** Fails the seed, even if the caller catches the error. */
export function refuse(caller: Incarnation, frames: readonly string[], remedy: string, deed = SOCKET): never {
  const error = realWorkError(caller, { deed, remedy }, frames);
  caller.fail(error);
  throw error;
}

/** False for a URL such as `data:`, and if the test has mocked `fetch` or its dispatcher. */
export function usesRealNetwork(fetch: unknown, resource: unknown): boolean {
  const dispatcher = Reflect.get(globalThis, Symbol.for("undici.globalDispatcher.1"));
  const isNodes = Function.prototype.toString.call(fetch).includes("internal/deps/undici");
  return isNodes && dispatcher?.isMockActive !== true && /^\s*https?:/i.test(String(Object(resource).url ?? resource));
}

/** Fastify asks for it before it listens. */
function answerLocalhost(patches: Patches): void {
  patches.wrap(dns, "lookup", (original) => (...args) => {
    const [host, options, done] = args;
    const caller = currentIncarnation();
    if (caller === undefined || host !== "localhost" || !Object(options).all || typeof done !== "function")
      return original(...args);
    return caller.nextTurn(() => done(null, [{ address: "127.0.0.1", family: 4 }]));
  });
}

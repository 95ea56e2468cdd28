// The application process that main.ts starts for each product. It starts the product's server, reports the server's
// process ID, and then makes the calls that main.ts requests.
// Usage: node program.ts DIRECTORY keelson CHECKOUT | DIRECTORY floor | DIRECTORY redis
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import type * as embedded from "../../src/embedded/index.ts";
import { memberIn } from "../../test/embedded/processes.ts";
import { freePorts } from "../../test/support/cluster/ports.ts";
import { RedisServer } from "../locks/servers.ts";

export interface Order {
  readonly method: "put" | "get";
  readonly count: number;
}

interface Store {
  readonly pid: number | undefined;
  put(key: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  stop(): Promise<unknown>;
}

const KEYS = 200;
const VALUE = "x".repeat(256);

const [directory = "", kind, checkout = ""] = process.argv.slice(2);
const socketPath = path.join(directory, "socket");
const store = await (kind === "keelson" ? keelson() : kind === "redis" ? redis() : floor());
let written = 0;

process.on("message", async ({ method, count }: Order) => {
  for (let call = 0; call < count; call++) {
    if (method === "put") await store.put(`key/${written++ % KEYS}`);
    else assert.ok((await store.get(`key/${call % Math.min(written, KEYS)}`)) === VALUE, "get returned a wrong value");
  }
  process.send?.("done");
});
process.on("disconnect", () => void store.stop());
process.send?.(String(store.pid));

async function keelson(): Promise<Store> {
  const { open }: typeof embedded = await import(
    pathToFileURL(path.join(checkout, "dist", "library", "embedded", "index.js")).href
  );
  await (await open()).stop(); // fills the cache of compiled code, as any earlier run does
  const dir = path.join(directory, "data");
  const db = await open({ dir });
  return {
    pid: memberIn(dir),
    put: (key) => db.put(key, VALUE),
    get: async (key) => (await db.getKey(key))?.text,
    stop: () => db.stop(),
  };
}

async function redis(): Promise<Store> {
  const [port = 0] = await freePorts(1);
  const server = new RedisServer(port, [
    "--unixsocket",
    socketPath,
    "--appendonly",
    "yes",
    "--appendfsync",
    "always",
    "--save",
    "",
  ]);
  await server.start();
  const client = new Redis(socketPath);
  return {
    pid: server.pid,
    put: (key) => client.set(key, VALUE),
    get: (key) => client.get(key),
    stop() {
      client.disconnect();
      return server.kill();
    },
  };
}

async function floor(): Promise<Store> {
  const server = fork(path.join(import.meta.dirname, "floor-server.ts"), [path.join(directory, "log"), socketPath]);
  await once(server, "message");
  let answer: (value: string) => void;
  const socket = net.connect(socketPath).on("data", () => answer(VALUE));
  const call = (request: string): Promise<string> =>
    new Promise((resolve) => {
      answer = resolve;
      socket.write(request);
    });
  return {
    pid: server.pid,
    put: (key) => call(key + VALUE),
    get: call,
    stop() {
      socket.destroy();
      server.disconnect();
      return once(server, "exit");
    },
  };
}

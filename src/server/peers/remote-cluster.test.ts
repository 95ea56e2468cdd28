import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { test } from "node:test";
import { TCP_SOCKETS } from "../../db/adapters/index.ts";
import { requestPeer } from "./peer-request.ts";
import { createPeerQuery, MEMBERS_PATH, toWireJson } from "./remote-cluster.ts";

/** Ports that `fetch` blocks, as browsers do. */
const REFUSED_PORTS = [10_080, 6000, 6566, 6667];

test("peer requests work on ports that fetch blocks", async (t) => {
  const self = { clusterId: 1n, memberId: 2n, isBlank: false, members: [] };
  const server = http.createServer((request, response) => {
    response.end(request.url === MEMBERS_PATH ? toWireJson(self) : "");
  });
  t.after(() => server.close());
  const port = await firstFree(server, REFUSED_PORTS);
  await assert.rejects(fetch(`http://127.0.0.1:${port}/`), "the test requires a port that fetch blocks");
  assert.deepEqual(
    await createPeerQuery({ sockets: TCP_SOCKETS, secret: () => undefined })([`http://127.0.0.1:${port}`]),
    [self],
  );
});

test("a peer request times out while it is still connecting", async () => {
  const connecting = new net.Socket();
  const access = { sockets: { ...TCP_SOCKETS, connect: () => connecting }, secret: () => undefined };
  assert.equal(
    await requestPeer({ host: "127.0.0.1", port: 1 }, MEMBERS_PATH, { ...access, timeoutMs: 10 }),
    undefined,
  );
  assert.ok(connecting.destroyed);
});

async function firstFree(server: http.Server, ports: readonly number[]): Promise<number> {
  for (const port of ports) {
    server.listen(port, "127.0.0.1");
    const opened = await once(server, "listening").catch(() => undefined);
    if (opened !== undefined) return port;
  }
  throw new Error(`none of the ports ${ports.join(", ")} is free`);
}

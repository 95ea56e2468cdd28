// Closing a client leaves no call, no connection, and no write that a hung member would apply when it resumes.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { Client, IndeterminateError } from "../../../src/client/index.ts";
import { Cable } from "../../support/cable.ts";
import { serveMember } from "../../support/memory-host.ts";

const RESET = 3;
const PREFACE_BYTES = 24;
const SETTINGS = Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0);

/** Starts a server that completes the HTTP/2 handshake but never responds to a call. */
async function mute() {
  const received: Buffer[] = [];
  const { promise: ended, resolve } = Promise.withResolvers<void>();
  const server = net.createServer((socket) => {
    socket.write(SETTINGS);
    socket.on("data", (bytes: Buffer) => received.push(bytes));
    socket.on("error", () => undefined);
    socket.on("close", () => resolve());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as net.AddressInfo;
  return {
    endpoint: `127.0.0.1:${port}`,
    /** Waits for the first connection to close, and returns the types of all frames received. */
    frames: async (): Promise<number[]> => {
      await ended;
      const bytes = Buffer.concat(received);
      const types: number[] = [];
      for (let at = PREFACE_BYTES; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3)) types.push(bytes[at + 3] ?? 0);
      return types;
    },
    [Symbol.asyncDispose]: async () => void server.close(),
  };
}

test("an idle client that is not closed does not keep its process alive", { timeout: 30_000 }, async () => {
  await using served = await serveMember();
  const program = `
    import { Client } from ${JSON.stringify(import.meta.resolve("../../../src/client/index.ts"))};
    const client = new Client({ endpoints: ["${served.address}"] });
    await client.put("k", "v");
    console.log((await client.getKey("k")).text);`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "pipe", "inherit"],
    timeout: 20_000,
  });
  const [output] = await once(child.stdout, "data");
  assert.equal(String(output), "v\n");
  assert.deepEqual(await once(child, "exit"), [0, null]);
});

test("close() also fails calls that are pending at a member that the client has switched away from", async () => {
  await using served = await serveMember();
  await using hanging = await Cable.to(served.address);
  await using client = new Client({ endpoints: [hanging.endpoint, served.address] });
  await client.put("k", "v");
  hanging.hold();
  const write = client.put("k", "late").catch((error: unknown) => error);
  await client.get("k"); // fails over to the other member
  const closedMs = performance.now();
  client.close();
  assert.ok((await write) instanceof IndeterminateError);
  assert.ok(performance.now() - closedMs < 1000);
});

test("closing a client sends RST_STREAM for a pending write before closing the connection", async () => {
  await using server = await mute();
  const client = new Client({ endpoints: [server.endpoint] });
  const write = client.put("k", "v").catch((error: unknown) => error);
  setTimeout(() => client.close(), 100);
  assert.ok((await write) instanceof IndeterminateError);
  assert.ok((await server.frames()).includes(RESET));
});

test("a write that times out at an unresponsive member is reset before its connection is closed", async () => {
  await using server = await mute();
  await using client = new Client({ endpoints: [server.endpoint], requestTimeoutMs: 1200 });
  await assert.rejects(client.put("k", "v"), IndeterminateError);
  assert.ok((await server.frames()).includes(RESET));
});

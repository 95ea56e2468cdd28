// The client's cleanup when its process exits.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { Client } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { serveMember } from "../../support/memory-host.ts";

/** Runs a module that imports Client, and resolves with its output. Rejects unless the process exits successfully. */
async function run(source: string): Promise<string> {
  const program = `import { Client } from ${JSON.stringify(import.meta.resolve("../../../src/client/index.ts"))};${source}`;
  const args = ["--input-type=module", "--eval", program];
  return (await promisify(execFile)(process.execPath, args, { timeout: 60_000 })).stdout;
}

test("close() followed by process.exit() removes the keys of waiters", async () => {
  await using served = await serveMember();
  await using client = new Client(served.address);
  await client.lock("name");
  await run(`
    // If the client failed over during a pause of the member, close() might have no connection to use.
    const timeouts = { dialTimeoutMs: 60_000, requestTimeoutMs: 60_000, dialKeepAliveTimeMs: 60_000 };
    const client = new Client({ endpoints: ["${served.address}"], ...timeouts });
    for (let waiter = 0; waiter < 100; waiter++) client.lock("name", { ttlSeconds: 900 });
    while ((await client.get("name/", { prefix: true })).count <= 100);
    await client.put("settled", "");
    client.close();
    process.exit();`);
  await eventually("only the holder is left", async () => (await client.get("name/", { prefix: true })).count === 1);
});

// Each function receives a new socket of the client, and calls `stuck` when the retry has reached the stage to test.
const OUTAGES = {
  "pauses after a refused connection": `(socket, stuck) => socket.once("close", stuck).destroy()`,
  "waits for a handshake": `(socket, stuck) => socket.once("connect", stuck).pause()`,
  "waits for a response": `(socket, stuck) => socket.once("data", () => (socket.cork(), stuck()))`,
};

for (const [stage, breakSocket] of Object.entries(OUTAGES)) {
  test(`a process exits while the retry of a release ${stage}`, async () => {
    await using served = await serveMember();
    const output = await run(`
      import { connect } from "node:net";
      const hour = 3_600_000;
      const otherWork = setTimeout(() => {}, hour);
      const stuck = () => (clearTimeout(otherWork), console.log("retrying"));
      let first;
      const dialer = ({ host, port }) => {
        const socket = connect(port, host);
        first ??= socket;
        return socket === first ? socket : (${breakSocket})(socket, stuck);
      };
      const timeouts = { dialTimeoutMs: hour, requestTimeoutMs: hour, dialKeepAliveTimeMs: hour };
      const lock = await new Client({ endpoints: "${served.address}", dialer, ...timeouts }).lock("name");
      const cancel = new AbortController();
      const release = lock.release({ signal: cancel.signal });
      cancel.abort();
      await release.catch(() => {});`);
    assert.match(output, /^retrying/);
  });
}

test("a process exits although the retries of several clients make overlapping TCP handshakes", async () => {
  await using served = await serveMember();
  const output = await run(`
    import net from "node:net";
    import { Duplex } from "node:stream";
    const hour = 3_600_000;
    const options = { endpoints: "${served.address}", dialTimeoutMs: 20_000, requestTimeoutMs: 20_000 };
    const locks = await Promise.all(["a", "b"].map((name) => new Client(options).lock(name)));
    const otherWork = setTimeout(() => {}, hour);
    for (const lock of locks) {
      const dialed = Promise.withResolvers();
      // Like a socket whose SYN is dropped, this stream keeps the process alive until it is destroyed.
      net.connect = () => {
        dialed.resolve();
        const handshake = setTimeout(() => {}, hour);
        return new Duplex({ read() {}, write() {} }).once("close", () => clearTimeout(handshake));
      };
      const cancel = new AbortController();
      const release = lock.release({ signal: cancel.signal });
      cancel.abort();
      await Promise.allSettled([release, dialed.promise]);
      await new Promise((resolve) => setTimeout(resolve, 500)); // so that the clients never pause together
    }
    clearTimeout(otherWork);
    console.log("retrying");`);
  assert.match(output, /^retrying/);
});

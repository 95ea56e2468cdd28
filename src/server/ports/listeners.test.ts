import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import net from "node:net";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { Listeners } from "./listeners.ts";

test("connections above the limit are closed and reported, and accepted again once the count drops", async () => {
  const endpoint = { url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0 };
  const listeners = await Listeners.open([endpoint], "listen-client-urls", { connectionsMax: 2 });
  const refusals: boolean[] = [];
  listeners.accept(
    (socket) => socket.write("hello"),
    ({ isFirst }) => refusals.push(isFirst),
  );
  const [port = 0] = listeners.ports;
  const served = [net.connect(port, "127.0.0.1"), net.connect(port, "127.0.0.1")] as const;
  for (const socket of served) await once(socket, "data");
  for (let count = 0; count < 2; count++) {
    const refused = net.connect(port, "127.0.0.1").resume();
    await once(refused, "close");
    assert.equal(refused.bytesRead, 0);
  }
  assert.deepEqual(refusals, [true, false], "only the first refusal is logged");
  served[0].destroy();
  let next: net.Socket;
  do {
    next = net.connect(port, "127.0.0.1").resume();
    await Promise.race([once(next, "data"), once(next, "close")]);
  } while (next.bytesRead === 0); // until the listener has noticed that one is gone
  listeners.close();
});

test("connections wait until the member accepts them", async () => {
  const endpoint = { url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0 };
  const listeners = await Listeners.open([endpoint], "listen-client-urls");
  const [port = 0] = listeners.ports;
  const early = net.connect(port, "127.0.0.1").resume();
  await once(early, "connect");
  listeners.accept((socket) => socket.write("hello"));
  await once(early, "data");
  listeners.close();
});

test("listening on a Unix socket replaces a stale socket, but not a live socket or a regular file", async () => {
  const directory = temporaryDirectory();
  const socketFile = path.join(directory, "left.sock");
  await leaveSocket(socketFile);
  const endpoint = { url: `unix://${socketFile}`, host: "", port: 0, socketFile };
  const listeners = await Listeners.open([endpoint], "listen-client-urls");
  listeners.accept((socket) => socket.write("hello"));
  await once(net.connect(socketFile), "data");
  const inUse =
    /^cannot listen on unix:.* \(--listen-client-urls\): the file exists, and is either not a socket or in use/;
  await assert.rejects(Listeners.open([endpoint], "listen-client-urls"), { message: inUse });
  await once(net.connect(socketFile), "data");
  listeners.close();
  assert.equal(existsSync(socketFile), false);

  writeFileSync(socketFile, "precious");
  await assert.rejects(Listeners.open([endpoint], "listen-client-urls"), { message: inUse });
  assert.equal(existsSync(socketFile), true);
});

/** Leaves a stale socket file behind by killing a listening process. */
async function leaveSocket(file: string): Promise<void> {
  const program = `require("node:net").createServer().listen(${JSON.stringify(file)}, () => process.kill(process.pid, "SIGKILL"))`;
  await once(spawn(process.execPath, ["-e", program]), "close");
  assert.equal(existsSync(file), true);
}

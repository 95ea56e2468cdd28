// Checks that .ci/as-macos really emulates each macOS difference. Otherwise its test run would only repeat the Linux
// one.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import path from "node:path";
import { test } from "node:test";
import { withoutNamespaces } from "../support/namespaces.ts";
import { ROOT } from "../support/repository.ts";

const PROBE = `
  import { createSocket } from "node:dgram";
  import { once } from "node:events";
  import { existsSync, realpathSync } from "node:fs";
  import { createServer } from "node:net";
  import { tmpdir, uptime } from "node:os";

  const send = (bytes, options) => {
    const socket = createSocket({ type: "udp4", ...options }).unref();
    return new Promise((resolve) => socket.send(Buffer.alloc(bytes), 9, "127.0.0.1", (error) => resolve(error?.code ?? "sent")));
  };
  const listen = (host) => once(createServer().listen(0, host).unref(), "listening").then(() => "listens", ({ code }) => code);
  setInterval(() => {}, 1000);
  console.log(JSON.stringify({
    platform: process.platform,
    hasProc: existsSync("/proc/self"),
    hasWholeSeconds: Number.isInteger(uptime()),
    temporaryPathBytes: [tmpdir().length, realpathSync(tmpdir()).length],
    loopback: [await listen("127.0.0.1"), await listen("127.0.0.2")],
    datagrams: [await send(9216), await send(9217), await send(9217, { sendBufferSize: 65536 })],
  }));
  process.exit();`;

test("a process under .ci/as-macos sees the platform and limits of macOS", { skip: withoutNamespaces }, () => {
  const command = [process.execPath, "--input-type=module", "--eval", PROBE];
  const printed = execFileSync(path.join(ROOT, ".ci/as-macos"), command, { cwd: ROOT, encoding: "utf8" });
  assert.deepEqual(JSON.parse(printed), {
    platform: "darwin",
    hasProc: false,
    hasWholeSeconds: true,
    temporaryPathBytes: [52, 60],
    loopback: ["listens", "EADDRNOTAVAIL"],
    datagrams: ["sent", "EMSGSIZE", "sent"],
  });
});

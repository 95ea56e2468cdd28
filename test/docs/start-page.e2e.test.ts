// The commands of docs/start.md, in their order, on a cluster of `keelson dev`.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { promisify } from "node:util";
import { freePortPairs } from "../support/cluster/ports.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { sectionsOf, stepsOf } from "./manual/page.ts";

test("the commands in docs/start.md work as written", async (t) => {
  const blocks = [...sectionsOf("../start").values()].flat().filter(({ language }) => language !== "ts");
  const [start, exports, ...steps] = blocks.flatMap(stepsOf);
  const ports = await freePortPairs(3);
  const setUp = exports?.command.replace(/127.*/, ports.map((port) => `127.0.0.1:${port}`).join());
  const env = { ...process.env, ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

  /** Leaves a command running until the test ends. Resolves when its output matches. */
  const inTerminal = (command: string, awaited: RegExp): Promise<string> => {
    const child = spawn("sh", ["-c", `${setUp}exec ${command} 2>&1`], { cwd: ROOT, env, detached: true });
    const closed = once(child, "close");
    t.after(() => child.pid !== undefined && child.exitCode === null && process.kill(-child.pid, "SIGINT") && closed);
    let output = "";
    return new Promise((resolve, reject) => {
      child.stdout.on("data", (bytes) => {
        output += bytes;
        if (awaited.test(output)) resolve(output);
      });
      void closed.then(() => reject(new Error(output)));
    });
  };

  const banner = await inTerminal(
    `${start?.command} -- --data-dir ${temporaryDirectory()} --ports ${ports}`,
    /m3 +http.*process \d+\n/,
  );
  const [, , pid = ""] = /ready, (m\d) is the leader.*?\1 +http\S+ +process (\d+)/s.exec(banner) ?? assert.fail(banner);
  let watched: Promise<string> | undefined;
  for (const { command, shown } of steps) {
    // A reader starts the watch long before the next put, which has revision 4.
    if (shown === undefined) watched = inTerminal(`${command.trim()} --rev 4`, /green\n/);
    else {
      const { stdout } = await promisify(execFile)("sh", ["-c", setUp + command.replace("PID", pid)], {
        cwd: ROOT,
        env,
      });
      assert.equal(stdout, shown, command);
    }
  }
  assert.equal(await watched, "PUT\nsettings/colour\ngreen\n");
});

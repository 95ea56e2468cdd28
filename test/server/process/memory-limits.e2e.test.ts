// A member under limits of its process: it serves within them, or refuses to start and names the limit that it needs.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Client, op } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { KEELSON } from "../../support/repository.ts";
import { RunningProgram, runKeelson } from "../../support/run-program.ts";

const MIB = 1024 * 1024;
const onLinux = { skip: process.platform !== "linux" && "needs Linux" };

/** A cluster of one, whose member is started by a shell that first runs `limit`. */
async function limited(t: TestContext) {
  const cluster = await Cluster.create({ product: "keelson" });
  const { flags, clientUrl } = cluster.member(0);
  const parts = new AsyncDisposableStack();
  parts.defer(() => cluster.stop());
  t.after(() => parts.disposeAsync());
  const start = async (limit: string) => {
    const script = `ulimit -c 0; ${limit}; exec "$0" serve "$@"`;
    const member = parts.use(new RunningProgram("sh", ["-c", script, KEELSON, ...flags]));
    await eventually("it serves or exits", () => member.hasEnded || member.stderr.includes("ready to serve client"));
    const status = member.hasEnded ? await member.ended() : "serving";
    return { status, log: member.stderr, pid: member.pid, stop: () => member.stop("SIGKILL") };
  };
  const connect = () => new Client({ endpoints: [clientUrl], requestTimeoutMs: 60_000 });
  return { start, connect, clientUrl, directory: cluster.directory };
}

function neededMib({ status, log }: { readonly status: unknown; readonly log: string }): number {
  assert.equal(status, 2, log);
  return Number(/^keelson: .* to at least (\d+) MiB\n$/.exec(log)?.[1] ?? assert.fail(log));
}

for (const flag of ["-v", "-d"]) {
  test(
    `under a low ulimit ${flag}, a member reports the limit that it needs, and runs with that limit`,
    onLinux,
    async (t) => {
      const { start, connect } = await limited(t);
      const mib = neededMib(await start(`ulimit ${flag} 100000`));
      const { status, log } = await start(`ulimit ${flag} ${mib * 1024}`);
      assert.equal(status, "serving", log);
      await using client = connect();
      await client.put("a", "1");
      await client.maintenance.defragment(); // maps a second file
      await Promise.all(["a", "b", "c", "d"].map((name) => client.auth.addUser(name, { password: "secret" }))); // starts threads
      assert.equal((await client.getKey("a"))?.version, 1);
    },
  );
}

test(
  "writes stop before a container's memory limit, and a smaller heap rejects that store and its backup",
  onLinux,
  async (t) => {
    const { start, connect, clientUrl, directory } = await limited(t);
    const limitMib = 256;
    // Nothing enforces this limit: the member only sees it.
    const member = await start(
      `export NODE_OPTIONS='--import=data:text/javascript,process.constrainedMemory=()=>${limitMib * MIB}'`,
    );
    await using client = connect();
    const fill = async (): Promise<void> => {
      for (let keys = 0; keys < limitMib * 1000; keys += 100) {
        const puts = Array.from({ length: 100 }, (_, at) => op.put(`${keys + at}`.padEnd(1000), ""));
        await client
          .txn()
          .do(...puts)
          .commit();
      }
    };
    await assert.rejects(fill(), /space exceeded/);
    const usedKib = Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${member.pid}/status`, "utf8"))?.[1]);
    assert.ok(usedKib < limitMib * 1024, `${usedKib} KiB`);
    const backup = path.join(directory, "backup.db");
    assert.equal((await runKeelson(["snapshot", "save", backup, `--endpoints=${clientUrl}`])).status, 0);
    await member.stop();

    const small = "--max-old-space-size=64";
    const mib = neededMib(await start(`export NODE_OPTIONS=${small}`));
    assert.equal((await start(`export NODE_OPTIONS=--max-old-space-size=${mib}`)).status, "serving");
    const restore = ["snapshot", "restore", backup, `--data-dir=${path.join(directory, "restored")}`];
    const restoreWith = (NODE_OPTIONS: string) => runKeelson(restore, { env: { NODE_OPTIONS } });
    const { status, stderr } = await restoreWith(small);
    assert.equal((await restoreWith(`--max-old-space-size=${neededMib({ status, log: stderr })}`)).status, 0);
  },
);

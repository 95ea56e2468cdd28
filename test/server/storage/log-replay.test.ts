// A member whose store lags its log, as after a crash, doesn't serve from the state that it replays.
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "../../../src/client/index.ts";
import { dataLayout } from "../../../src/server/bootstrap/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";

test("a store from before the first user is not served without a user while the log is replayed", async (t) => {
  const cluster = await Cluster.start({ product: "keelson", flags: ["--bcrypt-cost=4"] });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const { store } = dataLayout({ dataDir: path.join(cluster.directory, member.name), walDir: undefined });
  const oldStore = path.join(cluster.directory, "old-store");
  const writeAndStop = async (write: (client: Client) => Promise<unknown>): Promise<void> => {
    await member.ready();
    await using client = new Client({ endpoints: [member.clientUrl], requestTimeoutMs: 60_000 });
    await write(client);
    member.signal("SIGTERM");
    await member.ended();
  };

  await writeAndStop((client) => client.put("secret", "1"));
  cpSync(store, oldStore, { recursive: true });
  member.start();
  await writeAndStop(async (client) => {
    await Promise.all(Array.from({ length: 5000 }, (_, at) => client.put(`filler/${at}`, "x".repeat(2000))));
    await client.auth.addUser("root", { password: "1" });
    await client.auth.grantRole("root", "root");
    await client.auth.enable();
    await using root = new Client({ endpoints: [member.clientUrl], credentials: { user: "root", password: "1" } });
    await root.put("last", "1"); // its record has the commit index of the entries before it
  });
  rmSync(store, { recursive: true });
  cpSync(oldStore, store, { recursive: true });

  member.start();
  const body = JSON.stringify({ key: btoa("secret"), serializable: true });
  let answer = "";
  for (; answer === "" || answer.includes("not supported for learner"); await delay(1)) {
    assert.ok(member.isRunning);
    const response = fetch(`${member.clientUrl}/v3/kv/range`, { method: "POST", body });
    answer = await response.then((one) => one.text()).catch(() => "");
  }
  assert.match(answer, /user name is empty/);
});

// A member whose store lags its log, as after a crash, doesn't serve from the state that it replays.
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { dataLayout } from "../../../src/server/identity/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { postToGateway } from "../../support/wire/gateway.ts";

test("a store that predates authentication serves no unauthenticated reads during log replay", async () => {
  await using cluster = await Cluster.start({ product: "keelson", flags: ["--bcrypt-cost=4"] });
  const member = cluster.member(0);
  const { store } = dataLayout({ dataDir: member.dataDir, walDir: undefined });
  const oldStore = path.join(cluster.directory, "old-store");
  const writeAndStop = async (write: (client: Client) => Promise<unknown>): Promise<void> => {
    await member.ready();
    await using client = new Client({ endpoints: [member.clientUrl], requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 });
    await write(client);
    await member.stop();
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
  const read = async (): Promise<string | false> => {
    if (!member.isRunning) return "the member has exited";
    const answer = await postToGateway(member, "kv/range", { key: btoa("secret"), serializable: true });
    return !answer.includes("not supported for learner") && answer;
  };
  assert.match(await eventually("it has replayed its log", read, { intervalMs: 1 }), /user name is empty/);
});

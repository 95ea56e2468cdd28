// Tests a member's responses during startup, and its exit if it can't start.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { Client, op } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";
import { KEELSON } from "../../support/repository.ts";

/** The status and the body. Retries until the port is open. */
async function get(url: string): Promise<string> {
  const request = () =>
    fetch(url).catch((error: Error) => (String(error.cause).includes("ECONNREFUSED") ? false : error));
  const response = await eventually("the port is open", request, { intervalMs: 10 });
  if (response instanceof Error) throw response;
  return `${response.status} ${await response.text()}`;
}

test("a member that is waiting for peers is live but not ready, reports why, and clients fail over", async () => {
  await using cluster = await Cluster.create({ product: "keelson", size: 2 });
  await using other = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  const metricsUrl = `http://127.0.0.1:${await freePorts(1)}`;
  member.addFlags("--listen-metrics-urls", metricsUrl);
  member.start();
  const reason = "the member is starting: its data directory is empty, and it is waiting for m2 of --initial-cluster";
  for (const url of [member.clientUrl, metricsUrl]) {
    assert.equal(await get(`${url}/livez`), "200 ok\n");
    assert.match(await get(`${url}/readyz`), /^503 .*linearizable_read failed: the member is starting/s);
  }
  await member.logs(/waiting for other members/);
  for (const url of [member.clientUrl, metricsUrl]) {
    for (const route of ["/readyz", "/health", "/version", "/debug/vars"])
      assert.match(await get(url + route), new RegExp(`^503 .*${reason}`, "s"));
    assert.match(await get(`${url}/health?serializable=true`), /^200 /);
    assert.match(await get(`${url}/metrics`), /^etcd_server_has_leader 0$/m);
  }
  // etcd's Go client spreads its calls over the endpoints, and retries a write only after particular refusals.
  const endpoints = `--endpoints=${member.clientUrl},${other.endpoints}`;
  const etcdctl = (...words: string[]) => promisify(execFile)("etcdctl", [endpoints, ...words]);
  await Promise.all(Array.from({ length: 8 }, (_, at) => etcdctl("put", `k${at}`, "v")));
  cluster.member(1).start();
  await member.ready();
  assert.equal(await get(`${metricsUrl}/readyz`), "200 ok\n");
  assert.match(await get(`${metricsUrl}/metrics`), /^etcd_server_id\{server_id="[0-9a-f]+"\} 1$/m);
});

test("a member that is loading its data is live but not ready, and reports why", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  await using client = new Client({ endpoints: [member.clientUrl], requestTimeoutMs: 60_000 });
  const putMany = (_: unknown, txn: number) =>
    client
      .txn()
      .do(...Array.from({ length: 125 }, (_op, at) => op.put(`${txn}/${at}`, "")))
      .commit();
  for (let round = 0; round < 8; round++) await Promise.all(Array.from({ length: 50 }, putMany));
  const readingMark = path.join(member.dataDir, "member", "reading");
  const answers = new Set<string>();
  // On a busy machine, this process may miss the whole loading phase.
  for (let starts = 0; starts < 5 && answers.size === 0; starts++) {
    await member.kill();
    member.start();
    for (let answer = ""; !answer.startsWith("200 ");) {
      const wasReading = existsSync(readingMark);
      answer = await get(`${member.clientUrl}/readyz`);
      if (wasReading && existsSync(readingMark)) answers.add(answer);
      assert.equal(await get(`${member.clientUrl}/livez`), "200 ok\n");
    }
  }
  assert.match([...answers].join(), /^503 .*the member is starting: opening its data/s);
});

test("a member that was forked with an IPC channel exits if it can't start", { timeout: 60_000 }, async (t) => {
  const words = [
    "serve",
    `--data-dir=${path.join(KEELSON, "below-a-file")}`,
    "--listen-client-urls=http://127.0.0.1:0",
  ];
  const child = spawn(KEELSON, words, { stdio: ["ignore", "ignore", "ignore", "ipc"] });
  t.after(() => child.kill("SIGKILL"));
  assert.deepEqual(await once(child, "exit"), [2, null]);
});

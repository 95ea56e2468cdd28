// Tests the JSON gateway with curl, the way shell scripts use it.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { RunningProgram, runProgram } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();
const base64 = (text: string): string => Buffer.from(text).toString("base64");

type Json = Readonly<Record<string, unknown>>;

describe(`curl against the JSON gateway of ${product}`, { skip: skipWithout("curl") }, () => {
  let cluster: Cluster;
  let address: string;

  before(async () => {
    cluster = await Cluster.start({ product, size: 3 });
    address = cluster.member(0).clientUrl;
  });

  after(() => cluster?.stop());

  async function post(path: string, body: object | string): Promise<{ readonly status: number; readonly json: Json }> {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const words = ["-s", "-w", "\n%{http_code}", "-X", "POST", "-d", text, `${address}${path}`];
    const { stdout } = await runProgram("curl", words);
    const [json = "", status] = stdout.split(/\n(?=\d+$)/);
    return { status: Number(status), json: json.startsWith("{") ? JSON.parse(json) : {} };
  }

  async function ok(path: string, body: object): Promise<Json> {
    const { status, json } = await post(path, body);
    assert.equal(status, 200, JSON.stringify(json));
    return json;
  }

  test("the JSON gateway serves put, range, txn and deleterange", async () => {
    const put = await ok("/v3/kv/put", { key: base64("foo"), value: base64("bar") });
    assert.match(String((put["header"] as Json)["revision"]), /^\d+$/, "64-bit numbers are strings");
    const range = await ok("/v3/kv/range", { key: base64("foo"), range_end: base64("fop") });
    const [kv] = range["kvs"] as readonly Json[];
    assert.equal(kv?.["key"], base64("foo"));
    assert.equal(kv?.["value"], base64("bar"));
    assert.equal(kv?.["version"], "1");
    assert.equal("lease" in (kv ?? {}), false, "zero fields are left out");
    assert.equal(range["count"], "1");
    const txn = await ok("/v3/kv/txn", {
      compare: [{ key: base64("foo"), target: "VALUE", result: "EQUAL", value: base64("bar") }],
      success: [
        { requestPut: { key: base64("foo"), value: base64("baz") } },
        { request_range: { key: base64("foo") } },
      ],
    });
    assert.equal(txn["succeeded"], true);
    assert.equal((txn["responses"] as readonly Json[]).length, 2);
    const deleted = await ok("/v3/kv/deleterange", { key: base64("foo"), prev_kv: true });
    assert.equal(deleted["deleted"], "1");
  });

  test("JSON gateway errors have the right HTTP status, gRPC code and etcd message", async () => {
    const noKey = await post("/v3/kv/range", {});
    assert.equal(noKey.status, 400);
    assert.equal(noKey.json["code"], 3);
    assert.equal(noKey.json["message"], "etcdserver: key is not provided");
    assert.equal(noKey.json["error"], "etcdserver: key is not provided");
    const future = await post("/v3/kv/range", { key: base64("a"), revision: "1000000" });
    assert.deepEqual([future.status, future.json["code"]], [400, 11]);
    const noLease = await post("/v3/lease/revoke", { ID: "77" });
    assert.deepEqual([noLease.status, noLease.json["code"]], [404, 5]);
    assert.equal((await post("/v3/kv/range", "{bad json")).status, 400);
    assert.equal((await post("/v3/kv/nothing", {})).status, 404);
  });

  test("the JSON gateway grants, inspects, renews, lists and revokes leases", async () => {
    const granted = await ok("/v3/lease/grant", { TTL: 600 });
    const ID = String(granted["ID"]);
    assert.equal(granted["TTL"], "600");
    await ok("/v3/kv/put", { key: base64("leased"), value: base64("x"), lease: ID });
    const time = await ok("/v3/lease/timetolive", { ID, keys: true });
    assert.deepEqual([time["grantedTTL"], time["keys"]], ["600", [base64("leased")]]);
    const kept = await ok("/v3/lease/keepalive", { ID });
    assert.equal((kept["result"] as Json)["TTL"], "600");
    assert.deepEqual((await ok("/v3/lease/leases", {}))["leases"], [{ ID }]);
    await ok("/v3/lease/revoke", { ID });
    assert.equal("kvs" in (await ok("/v3/kv/range", { key: base64("leased") })), false);
  });

  test("/v3/watch streams events as JSON lines", async () => {
    const body = JSON.stringify({ create_request: { key: base64("watched") } });
    const watch = new RunningProgram("curl", ["-sN", "-X", "POST", "-d", body, `${address}/v3/watch`]);
    await watch.prints('"created":true');
    await ok("/v3/kv/put", { key: base64("watched"), value: base64("1") });
    await watch.prints(`"value":"${base64("1")}"`);
    await ok("/v3/kv/deleterange", { key: base64("watched") });
    await watch.prints('"type":"DELETE"');
    watch.kill();
    const lines = watch.stdout
      .trim()
      .split("\n")
      .map((line): Json => JSON.parse(line));
    assert.ok(lines.length >= 3 && lines.every((line) => "result" in line), watch.stdout);
  });

  test("the JSON gateway serves locks, elections, the member list, status and compaction", async () => {
    const lease = String((await ok("/v3/lease/grant", { TTL: 600 }))["ID"]);
    const { key } = await ok("/v3/lock/lock", { name: base64("mutex"), lease });
    assert.match(Buffer.from(String(key), "base64").toString(), /^mutex\/[0-9a-f]+$/);
    await ok("/v3/lock/unlock", { key: String(key) });
    const won = await ok("/v3/election/campaign", { name: base64("vote"), lease, value: base64("me") });
    const { leader } = won;
    await ok("/v3/election/proclaim", { leader, value: base64("still me") });
    const seen = await ok("/v3/election/leader", { name: base64("vote") });
    assert.equal((seen["kv"] as Json)["value"], base64("still me"));
    await ok("/v3/election/resign", { leader });
    // The status is not checked, because etcd 3.4.23 returns 500 and newer releases return 400.
    assert.match(String((await post("/v3/election/resign", {})).json["message"]), /"leader" field must be provided/);
    assert.equal(((await ok("/v3/cluster/member/list", {}))["members"] as readonly Json[]).length, 3);
    const status = await ok("/v3/maintenance/status", {});
    assert.match(String(status["version"]), /^3\.\d+\.\d+$/);
    const { revision } = status["header"] as Json;
    await ok("/v3/kv/compaction", { revision: String(revision) });
    assert.equal((await post("/v3/kv/compaction", { revision: String(revision) })).status, 400);
  });

  test("/health, /version and /metrics respond in etcd's format", async () => {
    const get = async (path: string): Promise<string> =>
      (await runProgram("curl", ["-sf", `${address}${path}`])).stdout;
    assert.equal(JSON.parse(await get("/health")).health, "true");
    assert.match(JSON.parse(await get("/version")).etcdserver, /^3\.\d+\.\d+$/);
    const metrics = await get("/metrics");
    for (const name of [
      "etcd_server_has_leader",
      "etcd_disk_wal_fsync_duration_seconds",
      "grpc_server_handled_total",
    ]) {
      assert.match(metrics, new RegExp(`^${name}`, "m"), name);
    }
  });
});

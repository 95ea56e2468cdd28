// Checks that kube-apiserver keeps its etcd watches, and therefore its caches, while members fail. If a watch is
// cancelled, kube-apiserver relists all objects of that kind and terminates its own clients' watches.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { KubeApiServer } from "./kube-apiserver.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();
const skip = skipWithout("kube-apiserver");
/** Streams wait three election timeouts for a new leader. This value leaves enough time on a busy machine. */
const ELECTION_TIMEOUT = "--election-timeout=2000";

test(`kube-apiserver keeps its watches and caches across leader failures of ${product}`, {
  skip,
  timeout: 600_000,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const cluster = await Cluster.start({ product, size: 3, flags: [ELECTION_TIMEOUT] });
  stack.defer(() => cluster.stop());
  const server = stack.use(await KubeApiServer.start(cluster));
  const events = await server.watch();
  const created: string[] = [];

  for (const signal of ["SIGKILL", "SIGTERM", "SIGKILL"] as const) {
    const leader = cluster.member(await cluster.leader());
    leader.signal(signal);
    await leader.ended();
    const name = `after-fault-${created.length}`;
    await server.create(name);
    created.push(name);
    assert.equal((await events.next()).value, `ADDED ${name}`);
    leader.start();
    await leader.ready();
  }

  // The cache doesn't learn of this write to another kind of object. It serves the list once a progress notification
  // has arrived.
  await server.create("other-kind", { kind: "secrets" });
  assert.deepEqual(await server.list(), created);
  const cachedLists = /consistent_read_total\{fallback="false".*resource="configmaps",success="true"\}/;
  assert.match(await server.get("/metrics"), cachedLists);
  assert.deepEqual(server.log.match(/.*(watch chan error|Terminating all watchers).*/g), null);
});

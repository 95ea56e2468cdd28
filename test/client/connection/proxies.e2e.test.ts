// The client behind nginx, which forwards gRPC calls, and behind HAProxy, which balances TCP connections. The settings
// are those of docs/use/proxies.md.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import net from "node:net";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { productUnderTest } from "../../etcd/clients/product.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";

const page = readFileSync(new URL("../../../docs/use/proxies.md", import.meta.url), "utf8");

const PROXIES = {
  nginx: {
    file: (settings: string, directory: string) => `
      daemon off; master_process off; pid ${directory}/nginx.pid; events { worker_connections 1000; }
      http {
        access_log off;
        ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${directory};`).join(" ")}
        ${settings}
      }`,
    words: (file: string) => ["-e", "stderr", "-c", file],
  },
  haproxy: {
    file: (settings: string) => `global\n  maxconn 100\n${settings}`,
    words: (file: string) => ["-db", "-f", file],
  },
};

/** Starts a proxy for the cluster's members, and returns a client that knows only the proxy. */
async function clientBehind(
  name: keyof typeof PROXIES,
  cluster: Cluster,
  stack: AsyncDisposableStack,
): Promise<Client> {
  const endpoints = [await startProxy(name, cluster, stack)];
  return stack.use(new Client({ endpoints, dialTimeoutMs: 30_000, requestTimeoutMs: 30_000 }));
}

/** Resolves with the proxy's address. */
async function startProxy(name: keyof typeof PROXIES, cluster: Cluster, stack: AsyncDisposableStack): Promise<string> {
  const [port = 0] = await freePorts(1);
  const settings = (new RegExp(`\`\`\`${name}\n(.*?)\`\`\``, "s").exec(page)?.[1] ?? "")
    .replace("127.0.0.1:2379", `127.0.0.1:${port}`)
    .replaceAll(/10\.0\.0\.(\d):2379/g, (_, member) => new URL(cluster.member(Number(member) - 1).clientUrl).host);
  const file = path.join(cluster.directory, `${name}.conf`);
  writeFileSync(file, PROXIES[name].file(settings, cluster.directory));
  const proxy = stack.use(new RunningProgram(name, PROXIES[name].words(file)));
  await eventually(`${name} listens`, () => proxy.hasEnded || accepts(port));
  assert.ok(!proxy.hasEnded, `${name} exited: ${proxy.stderr}`);
  return `127.0.0.1:${port}`;
}

async function accepts(port: number): Promise<boolean> {
  const socket = net.connect(port, "127.0.0.1");
  const isConnected = await once(socket, "connect").then(
    () => true,
    () => false,
  );
  socket.destroy();
  return isConnected;
}

describe("the client behind a proxy", { skip: skipWithout("nginx", "haproxy") }, () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ product: productUnderTest(), size: 3, proxied: true });
  });
  after(() => cluster?.stop());

  for (const name of ["nginx", "haproxy"] as const) {
    // nginx allows 128 streams on a connection, and closes a connection after 1,000 calls.
    test(`${name}: a watch sees every put of 500 concurrent writers exactly once`, async () => {
      await using stack = new AsyncDisposableStack();
      const client = await clientBehind(name, cluster, stack);
      const watcher = client.watch(`${name}/`, { prefix: true, startRevision: 1 });
      const writers = Array.from({ length: 500 }, async (_, at) => {
        for (const value of ["1", "2", "3"]) await client.put(`${name}/${at}`, value);
      });
      await Promise.all(writers);
      await client.put(`${name}/end`, "1");
      let puts = 0;
      for await (const { events } of watcher) {
        for (const { kv } of events) assert.equal(kv.version, Number(kv.text));
        puts += events.length;
        if (events.at(-1)?.kv.keyText === `${name}/end`) break;
      }
      assert.equal(puts, 1501);
    });
  }

  for (const name of ["nginx", "haproxy"] as const) {
    test(`${name}: calls and a watch continue when a member is cut off from the others`, async () => {
      await using stack = new AsyncDisposableStack();
      const client = await clientBehind(name, cluster, stack);
      const watcher = client.watch(name);
      await watcher.ready();
      const { memberId } = (await client.get(name)).header;
      const direct = cluster.members.map(({ clientUrl }) => stack.use(new Client({ endpoints: [clientUrl] })));
      const statuses = await Promise.all(direct.map(({ maintenance }) => maintenance.status()));
      const inUse = statuses.findIndex(({ header }) => header.memberId === memberId);
      cluster.links?.partition([[inUse], [0, 1, 2].filter((at) => at !== inUse)]);
      stack.defer(() => cluster.links?.heal());
      await eventually(
        "the member has lost its leader",
        async () => (await direct[inUse]?.maintenance.status())?.leader === 0n,
      );
      for (const _ of direct) assert.notEqual((await client.get(name)).header.memberId, memberId);
      await client.put(name, "v");
      const { value } = await watcher[Symbol.asyncIterator]().next();
      assert.equal(value?.events[0]?.kv.text, "v");
    });
  }

  test("haproxy: a client that doesn't retry is kept away from a paused member", async () => {
    await using stack = new AsyncDisposableStack();
    const follower = cluster.member(((await cluster.leader()) + 1) % cluster.members.length);
    follower.signal("SIGSTOP");
    stack.defer(() => follower.signal("SIGCONT"));
    const url = `http://${await startProxy("haproxy", cluster, stack)}/v3/kv/range`;
    const read = async (): Promise<boolean> => {
      const request = { method: "POST", body: '{"key":"YQ=="}', headers: { connection: "close" } };
      return (await fetch(url, { ...request, signal: AbortSignal.timeout(2000) })).ok;
    };
    await eventually("a whole round of connections succeeds", async () =>
      (await Promise.all(cluster.members.map(read))).every(Boolean),
    );
  });
});

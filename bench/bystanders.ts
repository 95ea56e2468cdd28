// Measures a member's CPU time per operation with 1, 10 and 100 times as much unrelated state: history, deleted keys,
// watchers, leases, users and connections. The responses do not grow with that state, so the cost should not either.
//
//   node bench/bystanders.ts [SECONDS] [SCALE]
//
// Each size has its own member, which holds all six kinds of state. The members are measured alternately, and each
// result is the median of three rounds.

import { median } from "../src/base/index.ts";
import { Client, compare, op } from "../src/client/index.ts";
import { Cluster } from "../test/support/cluster/cluster.ts";
import { bundlePrograms } from "./bundles.ts";
import { positiveNumber } from "./command-line.ts";
import { short } from "./peer/report.ts";
import { during, repeat, times } from "./repeat.ts";
import { costOf, putMany } from "./typed-load.ts";

const seconds = positiveNumber("SECONDS", process.argv[2] ?? "0.5");
const scale = positiveNumber("SCALE", process.argv[3] ?? "1");
const FACTORS = [1, 10, 100];
const ROUNDS = 3;
const CALLERS = 16;
/** A count, not a duration, so that a slower member gets the same warm-up. */
const WARM_UP_CALLS = Math.ceil(4000 * seconds);
/** The amount of each kind of state at a factor of 1. */
const SIZES = { versions: 1000, deletedKeys: 1000, watchers: 100, leases: 200, users: 5, connections: 10 };
const CREDENTIALS = { user: "app", password: "secret" };

const OPERATIONS: Readonly<Record<string, (client: Client, at: number) => Promise<unknown>>> = {
  get: (client, at) => client.get(`hot/${at % 100}`),
  "range of 100 keys": (client) => client.get("hot/", { prefix: true }),
  "range among deleted keys": (client) => client.get("queue/", { prefix: true }),
  count: (client) => client.get("queue/", { prefix: true, countOnly: true }),
  "open and close a watch": async (client, at) => {
    await using watcher = client.watch(`watched/${at}.`, { prefix: true });
    await watcher.ready();
  },
  "delete a range": (client) => client.delete("queue/", { prefix: true }),
  put: (client, at) => client.put(`watched/${at % 100}.`, "value"),
  "put with a TTL": (client, at) => client.put(`session/${at % 100}`, "value", { ttlSeconds: 3600 }),
  transaction: (client) =>
    client.txn({ when: [compare.version("queue/", "=", 0, { prefix: true })], do: [op.put("hot/0", "")] }).commit(),
  "grant and revoke a lease": async (client) => client.revokeLease(await client.grantLease(3600)),
  "lock and release, uncontended": (client, at) => client.lock(`locks/${at}`, () => undefined),
  "lock and release, 16 callers of one lock": (client) => client.lock("queue", () => undefined),
};

bundlePrograms();
await using started = new AsyncDisposableStack();
const sides = [];
for (const factor of FACTORS) sides.push(await startWithUnrelatedState(factor * scale));
console.log(
  `| server CPU, µs per operation | ${FACTORS.map((factor) => `${factor}× size`).join(" | ")} | largest ÷ smallest |`,
);
console.log(`|---|${"---:|".repeat(FACTORS.length + 1)}`);
for (const [name, operation] of Object.entries(OPERATIONS)) {
  const turns = sides.map((side) => ({ ...side, costs: [] as number[] }));
  for (const { client } of sides) await repeat(CALLERS, times(WARM_UP_CALLS), (at) => operation(client, at));
  for (let round = 0; round < ROUNDS; round++) {
    for (const { cluster, client, costs } of turns) {
      const { cpuUs } = await costOf(cluster, () => repeat(CALLERS, during(seconds), (at) => operation(client, at)));
      costs.push(cpuUs);
    }
  }
  const medians = turns.map(({ costs }) => median(costs) ?? Number.NaN);
  console.log(
    `| ${name} | ${medians.map(short).join(" | ")} | ${((medians.at(-1) ?? 0) / (medians[0] ?? 0)).toFixed(2)} |`,
  );
}

async function startWithUnrelatedState(
  factor: number,
): Promise<{ readonly cluster: Cluster; readonly client: Client }> {
  const count = (kind: keyof typeof SIZES): number => Math.ceil(factor * SIZES[kind]);
  const cluster = started.use(await Cluster.start({ product: "keelson", flags: ["--bcrypt-cost=4"] }));
  const options = { endpoints: cluster.clientUrls, requestTimeoutMs: 60_000, dialKeepAliveTimeoutMs: 60_000 };
  await using admin = new Client(options);
  await putMany(admin, count("versions"), (at) => `hot/${at % 100}`);
  await putMany(admin, count("deletedKeys"), (at) => `queue/${at.toString(16)}`);
  await admin.delete("queue/", { prefix: true });
  await repeat(200, times(count("leases")), () => admin.grantLease(86_400));
  await repeat(200, times(count("leases")), (at) => admin.put(`expiring/${at}`, "", { ttlSeconds: 86_400 }));
  const { auth } = admin;
  await repeat(4, times(count("users")), (at) => auth.addUser(`user${at}`, "secret"));
  for (const name of ["root", CREDENTIALS.user]) {
    await auth.addUser(name, CREDENTIALS.password);
    await auth.addRole(name);
    await auth.grantRole(name, name);
  }
  await auth.grant(CREDENTIALS.user, "readwrite", "", { prefix: true });
  await auth.enable();
  const client = started.use(new Client({ ...options, credentials: CREDENTIALS }));
  const connections = Array.from({ length: count("connections") }, () =>
    started.use(new Client({ ...options, dialKeepAliveTimeMs: 600_000, credentials: CREDENTIALS })),
  );
  await repeat(16, times(count("watchers")), async (at) => {
    await connections[at % connections.length]?.watch(`watched/${at}/`, { prefix: true }).ready();
  });
  return { cluster, client };
}

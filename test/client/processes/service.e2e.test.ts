// A service that reads and writes every 50 ms, while a member hangs that does not lead: a cluster of real processes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client, type Header } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";

const EVERY_MS = 50;

interface Call {
  readonly tookMs: number;
  readonly header: Header | undefined;
  readonly error: unknown;
}

/** Begins a write and a read every 50 ms, whatever became of those before. */
class Service {
  readonly #client: Client;
  readonly #timer: NodeJS.Timeout;
  readonly #calls: Promise<Call>[] = [];
  /** Calls that have ended. */
  ended = 0;

  constructor(client: Client) {
    this.#client = client;
    this.#timer = setInterval(() => {
      this.#call(client.put("service", "v"));
      this.#call(client.get("service"));
    }, EVERY_MS);
  }

  /** Calls that have begun. */
  get begun(): number {
    return this.#calls.length;
  }

  /** What became of all calls, in the order in which they began. */
  async stop(): Promise<readonly Call[]> {
    clearInterval(this.#timer);
    const calls = await Promise.all(this.#calls);
    this.#client.close();
    return calls;
  }

  #call(answer: Promise<{ readonly header: Header }>): void {
    const beganMs = performance.now();
    const ended = (what: Pick<Call, "header" | "error">): Call => {
      this.ended++;
      return { tookMs: performance.now() - beganMs, ...what };
    };
    this.#calls.push(
      answer.then(
        ({ header }) => ended({ header, error: undefined }),
        (error: unknown) => ended({ header: undefined, error }),
      ),
    );
  }
}

/** A client that knows all members, and uses the one at `index`: a busy machine may have it begin with another one. */
async function clientAt({ members }: Cluster, index: number): Promise<Client> {
  const urls = members.map(({ clientUrl }) => clientUrl);
  const url = urls[index] ?? "";
  await using only = new Client({ endpoints: [url] });
  const { memberId } = (await only.get("k")).header;
  for (;;) {
    const client = new Client({ endpoints: [url, ...urls.filter((one) => one !== url)] });
    if ((await client.get("k")).header.memberId === memberId) return client;
    client.close();
  }
}

/**
 * A member that does not lead hangs. The calls of three services: at the leader, at the third member, and at the one
 * that hangs, from 2 s after that.
 */
async function hang(cluster: Cluster): Promise<Record<"leader" | "other" | "hung", readonly Call[]>> {
  const leader = await cluster.leader();
  const [other = 0, hung = 0] = [0, 1, 2].filter((index) => index !== leader);
  const clients = await Promise.all([leader, other, hung].map((index) => clientAt(cluster, index)));
  const [atLeader, atOther, atHung] = clients.map((client) => new Service(client)) as [Service, Service, Service];
  const awaitCalls = async (count: number): Promise<void> => {
    const enough = atLeader.ended + count;
    while (atLeader.ended < enough) await delay(EVERY_MS);
  };
  await awaitCalls(10);
  cluster.member(hung).signal("SIGSTOP");
  await awaitCalls(2 * (2000 / EVERY_MS)); // a busy machine takes longer for them than 2 s, and so does the client for its pings
  const { begun } = atHung;
  await awaitCalls(40);
  // The member still hangs, so a call that depends on it fails.
  const calls = await Promise.all([atLeader.stop(), atOther.stop(), atHung.stop()]);
  cluster.member(hung).signal("SIGCONT");
  return { leader: calls[0], other: calls[1], hung: calls[2].slice(begun) };
}

test("while a member hangs, no call fails at another one, nor in its own client once that has left it", async (t) => {
  const cluster = await Cluster.start({ product: "keelson", size: 3 });
  try {
    for (;;) {
      const { leader: control, ...services } = await hang(cluster);
      // On a machine that is busy enough the leader changes: that says nothing about clients.
      if (new Set(control.map(({ header }) => header?.raftTerm)).size > 1) continue;
      const slowestOf = (calls: readonly Call[]): number => Math.ceil(Math.max(...calls.map(({ tookMs }) => tookMs)));
      t.diagnostic(`slowest of ${control.length} calls at the leader: ${slowestOf(control)} ms`);
      for (const [name, calls] of Object.entries(services)) {
        t.diagnostic(`slowest of ${calls.length} calls at the ${name} member: ${slowestOf(calls)} ms`);
        assert.ok(calls.length > 0);
        for (const { error } of calls) assert.equal(error, undefined, `at the ${name} member`);
      }
      return;
    }
  } finally {
    await cluster.stop();
  }
});

// Tests a service that reads and writes every 50 ms while a follower hangs, in a cluster of real processes.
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

/** Starts a write and a read every 50 ms, without waiting for earlier calls. */
class Service {
  readonly #client: Client;
  readonly #timer: NodeJS.Timeout;
  readonly #calls: Promise<Call>[] = [];
  /** The number of completed calls. */
  ended = 0;

  constructor(client: Client) {
    this.#client = client;
    this.#timer = setInterval(() => {
      this.#call(client.put("service", "v"));
      this.#call(client.get("service"));
    }, EVERY_MS);
  }

  /** The number of started calls. */
  get begun(): number {
    return this.#calls.length;
  }

  /** Stops the service, and returns the outcomes of all calls in the order in which they started. */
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

/**
 * Returns a client that knows all members and is connected to the member at `index`. Retries if the client connects to
 * another member, which can happen on a busy machine.
 */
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
 * Pauses a follower while one service is connected to each member, and returns the services' calls. For the paused
 * member's service, only calls that start at least 2 s after the pause are included.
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
  // Wait for about 2 s, measured in calls, because a busy machine also delays the client's pings.
  await awaitCalls(2 * (2000 / EVERY_MS));
  const { begun } = atHung;
  await awaitCalls(40);
  // The member still hangs, so a call that depends on it fails.
  const calls = await Promise.all([atLeader.stop(), atOther.stop(), atHung.stop()]);
  cluster.member(hung).signal("SIGCONT");
  return { leader: calls[0], other: calls[1], hung: calls[2].slice(begun) };
}

test("a hung follower causes no failed calls at other members, or in its own client after failover", async (t) => {
  const cluster = await Cluster.start({ product: "keelson", size: 3 });
  try {
    for (;;) {
      const { leader: control, ...services } = await hang(cluster);
      // An overloaded machine can cause a leader change, which invalidates this attempt.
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

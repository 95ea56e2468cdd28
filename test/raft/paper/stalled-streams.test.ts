// Tests a leader whose heartbeats reach its followers while the connections that carry its entries are stalled.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message, NodeId } from "../../../src/raft/index.ts";
import { leader, type Setup, TestReplica } from "./test-replica.ts";

/** A cluster led by A. The streams from A to the `stuck` followers block at the first message with entries. */
class Cluster {
  readonly a: TestReplica;
  readonly nodes = new Map<NodeId, TestReplica>();
  stuck: readonly NodeId[] = [];
  #held: Message[] = [];

  constructor(setup: Setup = {}) {
    const common = { ...setup, transport: "stream" } as const;
    this.a = leader(common);
    this.nodes.set("A", this.a);
    for (const id of (setup.voters ?? ["A", "B", "C"]).slice(1))
      this.nodes.set(id, new TestReplica({ ...common, id, past: this.a.past }));
  }

  /** The leaders, with their terms. */
  get leaders(): string {
    return [...this.nodes].flatMap(([id, { node }]) => (node.role === "leader" ? `${id}${node.term}` : [])).join();
  }

  send(messages: Message[]): void {
    for (const message of messages) {
      if (this.#isHeld(message)) this.#held.push(message);
      else messages.push(...(this.nodes.get(message.to)?.step(message) ?? []));
    }
  }

  /** Waits for `ticks`, and then reopens the streams, which drops the blocked messages. */
  reopenAfter(ticks: number): void {
    this.wait(ticks);
    this.#held = [];
    this.wait(1);
  }

  wait(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) this.send([...this.nodes.values()].flatMap((node) => node.tick()));
  }

  /** Delivers the blocked messages. */
  release(): void {
    const { stuck } = this;
    this.stuck = [];
    this.send(this.#held.splice(0));
    this.stuck = stuck;
  }

  #isHeld(message: Message): boolean {
    if (message.type !== "AppendEntries" || message.mayOvertake === true) return false;
    if (message.from !== "A" || !this.stuck.includes(message.to)) return false;
    return message.entries.length > 0 || this.#held.some(({ to }) => to === message.to);
  }
}

function stuckFor(stuck: readonly NodeId[], setup?: Setup): Cluster {
  const cluster = new Cluster(setup);
  cluster.stuck = stuck;
  cluster.send(cluster.a.propose("large"));
  return cluster;
}

test("a leader transfers leadership if its entries are lost again after it reconnects", () => {
  const cluster = stuckFor(["B", "C"]);
  cluster.reopenAfter(40);
  assert.equal(cluster.leaders, "A1");
  cluster.reopenAfter(40);
  assert.equal(cluster.leaders, "B2");
  assert.equal(cluster.nodes.get("B")?.status.commitIndex, 2);
});

test("a leader with stalled replication transfers leadership to the follower with the longest log", () => {
  const cluster = stuckFor(["B", "C", "E"], { voters: ["A", "B", "C", "D", "E"] });
  for (const ticks of [40, 40]) cluster.reopenAfter(ticks);
  assert.equal(cluster.leaders, "D2");
});

test("a leader with stalled replication gives up its lease, even if its TimeoutNow is lost", () => {
  const cluster = stuckFor(["B", "C"], { leaseReads: true });
  for (const node of ["B", "C"].flatMap((id) => cluster.nodes.get(id) ?? [])) {
    const step = node.step.bind(node);
    node.step = (message) => (message.type === "TimeoutNow" ? [] : step(message));
  }
  cluster.reopenAfter(40);
  assert.equal(cluster.a.node.lease, true);
  cluster.reopenAfter(40);
  assert.deepEqual([cluster.leaders, cluster.a.node.lease], ["A1", false]);
});

test("a leader keeps leading if its slow connections deliver entries between disconnects", () => {
  const cluster = stuckFor(["B", "C"]);
  for (let entry = 0; entry < 3; entry++) {
    cluster.reopenAfter(40);
    cluster.wait(100);
    cluster.release();
    cluster.send(cluster.a.propose("large"));
  }
  assert.deepEqual([cluster.leaders, cluster.a.status.commitIndex], ["A1", 4]);
});

test("a leader keeps leading if its connections are reset several times within one election timeout", () => {
  const cluster = stuckFor(["B", "C"]);
  for (const ticks of [40, 2, 2]) cluster.reopenAfter(ticks);
  assert.equal(cluster.leaders, "A1");
});

test("a leader with one stalled follower keeps leading while its entries reach a quorum", () => {
  const cluster = stuckFor(["B"]);
  for (const ticks of [40, 40, 40]) cluster.reopenAfter(ticks);
  assert.deepEqual([cluster.leaders, cluster.a.status.commitIndex], ["A1", 2]);
});

test("a leader with stalled replication keeps serving reads if the followers have no quorum without it", () => {
  const cluster = stuckFor(["B"]);
  cluster.nodes.delete("C");
  cluster.send(cluster.a.propose("only the leader has this"));
  for (const ticks of [40, 40, 40]) cluster.reopenAfter(ticks);
  cluster.send(cluster.a.read("r"));
  assert.deepEqual([cluster.leaders, cluster.a.reads], ["A1", [{ context: "r", readIndex: 2 }]]);
});

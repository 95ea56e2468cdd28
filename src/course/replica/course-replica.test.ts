// Tests a single replica's first messages and its handling of invalid input. Cluster tests are in test/course/.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type JsonObject, parseMessage } from "../protocol.ts";
import { CourseReplica, type CourseReplicaOptions, type Outgoing } from "./index.ts";
import { courseSettings } from "./settings.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20260718);
const { quietMs, raft } = courseSettings;
const ids = ["0000", "0001", "0002"];

test("a course replica first broadcasts a hello with an unknown leader", () => {
  assert.deepEqual(started().heard, [{ src: "0001", dst: "FFFF", leader: "FFFF", type: "hello" }]);
});

test("during the startup quiet period, a course replica only responds to peers", () => {
  const { replica, heard, passTo } = started();
  passTo(quietMs - raft.tickMs);
  assert.equal(heard.length, 1);
  const [request] = messagesOfAnElection().filter(({ type, dst }) => type === "RequestVote" && dst === "0001");
  replica.receive(request ?? {}, quietMs);
  assert.deepEqual(
    heard.slice(1).map(({ type, dst, voteGranted }) => [type, dst, voteGranted]),
    [["RequestVoteResponse", request?.src, true]],
  );
});

test("a client's request ends the startup quiet period of a course replica", () => {
  const { replica, heard, passTo } = started();
  replica.receive({ src: "0015", dst: "0001", leader: "FFFF", type: "put", MID: "M", key: "K", value: "V" }, 0);
  passTo(2 * courseSettings.searchTimeoutMs);
  assert.equal(heard[1]?.type, "PreVote");
});

test("a course replica starts an election before the clients start at 5 s", () => {
  const { heard, passTo } = started();
  passTo(4_700);
  assert.deepEqual(
    heard.slice(1, 3).map(({ type, dst }) => [type, dst]),
    [
      ["PreVote", "0000"],
      ["PreVote", "0002"],
    ],
  );
});

test("a course replica with restored state skips the startup quiet period", () => {
  const hardState = { currentTerm: 4, votedFor: undefined, commitIndex: 0 };
  const { heard, passTo } = started({ restored: { hardState } });
  passTo(1_000);
  assert.ok(heard.some(({ type }) => type === "PreVote"));
});

test("a course replica ignores a peer message with any corrupted field", async () => {
  const messages = messagesOfAnElection();
  const kinds = new Set(messages.map(({ type }) => type));
  assert.ok(kinds.has("AppendEntries") && kinds.has("AppendEntriesResponse") && kinds.has("Answered"));
  const value = fc.oneof(fc.nat({ max: 9 }), fc.constantFrom(...ids, true, false), fc.jsonValue());
  await fc.assert(
    fc.property(fc.constantFrom(...messages), fc.nat(), value, (message, at, replacement) => {
      const name = Object.keys(message)[at % Object.keys(message).length] ?? "term";
      const damaged = { ...message, [name]: replacement } as JsonObject;
      fc.pre(JSON.stringify(damaged) !== JSON.stringify(message));
      const { replica, heard } = started({ id: message.dst, others: ids.filter((id) => id !== message.dst) });
      replica.receive(damaged, 0);
      assert.equal(heard.length, 1);
    }),
    { seed, numRuns: 500 },
  );
});

test("arbitrary JSON input never makes a course replica throw or send an invalid message", async () => {
  const types = ["AppendEntries", "Answered", "get", "put", "hello", "__proto__", "constructor"];
  const address = fc.constantFrom(...ids, "0015", "FFFF", "", "zzzz");
  const known = fc.record(
    {
      src: fc.oneof(address, fc.jsonValue()),
      dst: address,
      type: fc.oneof(fc.constantFrom(...types), fc.jsonValue()),
      term: fc.jsonValue(),
      answered: fc.jsonValue(),
      MID: fc.jsonValue(),
      key: fc.jsonValue(),
      value: fc.jsonValue(),
    },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.property(fc.array(fc.oneof(known, fc.dictionary(fc.string(), fc.jsonValue()))), (datagrams) => {
      const { replica, heard, passTo } = started();
      for (const datagram of datagrams) replica.receive(datagram as JsonObject, 0);
      passTo(4_500);
      for (const message of heard) {
        const { kind } = parseMessage(message, { from: "0001", replicas: 3 });
        assert.notEqual(kind, "incorrect", JSON.stringify(message));
      }
    }),
    { seed, numRuns: 200 },
  );
});

/**
 * Starts one replica of a three-replica cluster. `heard` collects the messages it sends, and `passTo` advances time.
 */
function started(options: Partial<CourseReplicaOptions> = {}) {
  const inner = new CourseReplica({ id: "0001", others: ["0002", "0000"], seed: "1", now: 0, ...options });
  const heard: Outgoing[] = [];
  let now = 0;
  const replica = {
    receive(datagram: JsonObject, at: number) {
      inner.receive(datagram, at);
      heard.push(...inner.takeMessages());
    },
  };
  const passTo = (until: number) => {
    for (; now + raft.tickMs <= until; heard.push(...inner.takeMessages())) {
      now += raft.tickMs;
      inner.tick(now);
    }
  };
  inner.start(0);
  heard.push(...inner.takeMessages());
  return { replica, heard, passTo };
}

/** Returns the messages that three replicas exchange to elect a leader and replicate one put. */
function messagesOfAnElection(): Outgoing[] {
  const replicas = new Map(
    ids.map((id) => [id, new CourseReplica({ id, others: ids.filter((o) => o !== id), seed, now: 0 } as never)]),
  );
  const said: Outgoing[] = [];
  const deliver = (now: number) => {
    for (const replica of replicas.values()) {
      for (const message of replica.takeMessages()) {
        if (ids.includes(message.dst)) said.push(message);
        replicas.get(message.dst)?.receive(JSON.parse(JSON.stringify(message)), now);
      }
    }
  };
  for (let now = 0; now < 4_800; now += raft.tickMs) {
    for (const replica of replicas.values()) replica.tick(now);
    for (let round = 0; round < 5; round++) deliver(now);
  }
  for (const [dst, replica] of replicas) {
    replica.receive({ src: "0015", dst, leader: "FFFF", type: "put", MID: dst, key: "K", value: "V" }, 4_800);
  }
  for (let round = 0; round < 9; round++) deliver(4_800);
  return said;
}

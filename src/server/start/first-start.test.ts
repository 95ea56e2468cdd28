import assert from "node:assert/strict";
import test from "node:test";
import type { RemoteMember } from "../peers/index.ts";
import { type FirstMember, verdictOn } from "./first-start.ts";

const CLUSTER = 7n;

interface Process {
  readonly id: bigint;
  state: "off" | "waiting" | "begun" | "published";
}

function firstMember({ id }: Process): FirstMember {
  return { id, name: `m${id}`, peerUrls: [`http://127.0.0.1:${id}`] };
}

/** Returns a member's response to GET /members. */
function answerOf({ id, state }: Process, cluster: readonly Process[]): RemoteMember | undefined {
  if (state === "off") return undefined;
  const members = cluster.map((member) => {
    const isKnown = state === "published" && member.state === "published";
    const clientUrls = isKnown ? [`http://127.0.0.1:${member.id}`] : [];
    return { id: member.id, name: "", peerUrls: [], clientUrls, isLearner: false };
  });
  return { clusterId: CLUSTER, members, memberId: id, isBlank: state !== "published" };
}

function verdict(self: Process, cluster: readonly Process[]): ReturnType<typeof verdictOn> {
  const others = cluster.filter((member) => member !== self);
  const answers = new Map(others.map((member) => [member.id, answerOf(member, cluster)]));
  return verdictOn(self.id, others.map(firstMember), { answers });
}

/** Polls until nothing changes. Once a majority has started, it elects a leader and publishes its client URLs. */
function settle(cluster: readonly Process[]): void {
  for (let changed = true; changed;) {
    changed = false;
    for (const member of cluster) {
      if (member.state !== "waiting" || verdict(member, cluster) !== "begin") continue;
      member.state = "begun";
      changed = true;
    }
    const running = cluster.filter(({ state }) => state === "begun" || state === "published");
    if (running.length > cluster.length / 2) for (const member of running) member.state = "published";
  }
}

function orders(ids: readonly number[]): readonly (readonly number[])[] {
  if (ids.length === 0) return [[]];
  return ids.flatMap((id) => orders(ids.filter((other) => other !== id)).map((rest) => [id, ...rest]));
}

test("a cluster bootstraps once a majority runs, in any startup order", () => {
  for (const size of [1, 2, 3, 4, 5]) {
    const everyone = Array.from({ length: size }, (_, at) => at);
    for (const order of orders(everyone)) {
      const cluster = everyone.map((at): Process => ({ id: BigInt(at + 1), state: "off" }));
      for (const [started, at] of order.entries()) {
        const member = cluster[at];
        assert.ok(member !== undefined);
        member.state = "waiting";
        settle(cluster);
        if (started + 1 <= size / 2) continue;
        const published = cluster.filter(({ state }) => state === "published").length;
        assert.equal(published, started + 1, `order ${order.join()}, ${started + 1} run`);
      }
    }
  }
});

test("a member that lost its data is rejected if a peer knows it, and waits if no peer responds", () => {
  for (const other of ["off", "published"] as const) {
    const wiped: Process = { id: 1n, state: "published" };
    const cluster: Process[] = [wiped, { id: 2n, state: other }, { id: 3n, state: "off" }];
    if (other === "published") assert.equal(verdict(wiped, cluster), "published");
    else assert.deepEqual(verdict(wiped, cluster), { waitsFor: cluster.slice(1).map(firstMember) });
  }
});

/** Returns the verdict of member 1 of three, if member 2 sends this response and member 3 sends none. */
function verdictAfter(answer: Partial<RemoteMember>, { hasForeign = false } = {}): ReturnType<typeof verdictOn> {
  const others = [2n, 3n].map((id) => ({ id, name: `m${id}`, peerUrls: [] }));
  const whole = { clusterId: CLUSTER, memberId: 2n, isBlank: false, members: [], ...answer };
  return verdictOn(1n, others, { answers: new Map([[2n, whole]]), hasForeign });
}

const member = (id: bigint, ...clientUrls: string[]) => ({ id, name: "", peerUrls: [], clientUrls, isLearner: false });

test("only an up-to-date peer can confirm that a member ID is unused or was removed", () => {
  assert.equal(verdictAfter({ members: [member(1n), member(2n, "http://b")] }), "begin");
  assert.equal(verdictAfter({ members: [member(2n, "http://b")] }), "removed");
  assert.notEqual(verdictAfter({ members: [member(1n), member(2n)] }), "begin");
  assert.notEqual(verdictAfter({ members: [] }), "removed");
});

test("a member that replaced an initial member at the same address can confirm which IDs were used", () => {
  assert.equal(verdictAfter({ memberId: 9n, members: [member(1n, "http://a"), member(9n, "http://b")] }), "published");
  assert.equal(verdictAfter({ memberId: 9n, members: [member(1n), member(9n, "http://b")] }), "begin");
  assert.equal(verdictAfter({ memberId: 9n, members: [member(9n, "http://b")] }), "removed");
});

test("bootstrap ignores a member's own response at a peer's address", () => {
  assert.equal(verdictAfter({ isBlank: true }), "begin");
  assert.notEqual(verdictAfter({ isBlank: true, memberId: 1n }), "begin");
});

test("a peer from another cluster blocks bootstrap, but not joining an existing or restored cluster", () => {
  const beside = (answer: Partial<RemoteMember>) => verdictAfter(answer, { hasForeign: true });
  assert.deepEqual(beside({ isBlank: true }), { waitsFor: [{ id: 3n, name: "m3", peerUrls: [] }] });
  assert.equal(beside({ isBlank: true, backup: "ab".repeat(32) }), "begin");
  assert.equal(beside({ members: [member(1n), member(2n, "http://b")] }), "begin");
  assert.equal(beside({ members: [member(1n, "http://a"), member(2n, "http://b")] }), "published");
});

test("bootstrap requires a majority of the initial members, not just half", () => {
  const self: Process = { id: 1n, state: "waiting" };
  const others = (...states: readonly Process["state"][]): Process[] =>
    states.map((state, at) => ({ id: BigInt(at + 2), state }));
  assert.notEqual(verdict(self, [self, ...others("waiting", "off", "off")]), "begin");
  assert.equal(verdict(self, [self, ...others("waiting", "waiting", "off")]), "begin");
});

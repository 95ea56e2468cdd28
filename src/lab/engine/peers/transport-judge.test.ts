// Tests the check of the rule "appends keep their order" against a scripted fake transport.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberPeers, PeerListener } from "../../../db/member/index.ts";
import { nodeIdOf, type PeerMessage } from "../../../db/replica/index.ts";
import { RuleBroken } from "../../simulator/index.ts";
import { PeerNetwork, RunTimeline, VirtualNetwork, VirtualProcess, VirtualTcp } from "../index.ts";
import { aliasUrls } from "./peer-network.ts";
import { TransportJudge } from "./transport-judge.ts";

const IDS = { leader: 1n, follower: 2n };

type Name = keyof typeof IDS;

function append(prevLogIndex: number): PeerMessage {
  const entries = [{ index: prevLogIndex + 1, term: 1 }];
  const [from, to] = [nodeIdOf(IDS.leader), nodeIdOf(IDS.follower)];
  return { type: "AppendEntries", from, to, prevLogIndex, entries } as unknown as PeerMessage;
}

/**
 * Loses the leader's first AppendEntries on a healthy link, and delivers the second. In between, the member named by
 * `learner` learns a new address for its peer. Returns the violated rule, if any.
 */
function ruleBrokenByLostAppend({ learner }: { readonly learner?: Name }): string | undefined {
  const timeline = new RunTimeline("1", undefined);
  const network = new PeerNetwork(new VirtualTcp(new VirtualNetwork(timeline)));
  const judge = new TransportJudge(network);
  const start = (name: Name, peer: Name) => {
    const listed = { id: IDS[peer], peerUrls: [network.urlOf(peer)] };
    const arrivals: PeerListener[] = [];
    const transport: Partial<MemberPeers> = {
      connect: (listener) => arrivals.push(listener),
      send: () => undefined,
      activeForMs: () => timeline.queue.now,
    };
    const { incarnation } = new VirtualProcess(timeline, { name, kind: "member" });
    const peers = judge.watch(transport as MemberPeers, incarnation, { clusterId: 1n, memberId: IDS[name] });
    peers.connect({ replica: { members: () => [listed] }, received: () => undefined } as unknown as PeerListener);
    return {
      send: peers.send,
      receive: (message: PeerMessage) => (arrivals[0] ?? assert.fail("not connected")).received(message),
      learnNewAddress: () => listed.peerUrls.unshift(aliasUrls(peer).working),
    };
  };
  const members = { leader: start("leader", "follower"), follower: start("follower", "leader") };
  // All these events occur between two periodic checks.
  timeline.queue.at(5010, () => members.leader.send([append(1)]));
  timeline.queue.at(5020, () => learner && members[learner].learnNewAddress());
  timeline.queue.at(5030, () => members.leader.send([append(2)]));
  timeline.queue.at(5040, () => members.follower.receive(append(2)));
  while (timeline.queue.step(6000));
  const error = timeline.failure?.error;
  if (error instanceof RuleBroken) return error.rule;
  assert.ifError(error);
  return undefined;
}

test("the transport checker reports an AppendEntries that overtakes another on a healthy link", () => {
  assert.equal(ruleBrokenByLostAppend({}), "appends keep their order");
});

// A member closes its connections when a peer's address changes, and entries may use either member's connections.
test("the transport checker allows a lost AppendEntries when the follower's address changes", () => {
  assert.equal(ruleBrokenByLostAppend({ learner: "leader" }), undefined);
});

test("the transport checker allows a lost AppendEntries when the leader's address changes", () => {
  assert.equal(ruleBrokenByLostAppend({ learner: "follower" }), undefined);
});

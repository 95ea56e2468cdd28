// Replaces a member under load: removes it, wipes its directory, adds it again as a learner, starts it and promotes it.
import { rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { Cluster } from "../support/cluster/cluster.ts";
import { Channel } from "../support/wire/channel.ts";
import type { Message } from "../support/wire/messages.ts";
import { callRpc, type RequestOf, type Rpc } from "../support/wire/rpcs.ts";

const TIMEOUT_MS = 90_000;
type Member = Message<"Member">;

/**
 * Replaces the member at `index`; all others must run. With `isLearner: false`, the new member is added as a voter, as
 * in the manual. Rejects when a step does not succeed in a minute and a half.
 */
export async function replaceMember(cluster: Cluster, index: number, { isLearner = true } = {}): Promise<void> {
  const member = cluster.member(index);
  const { peerUrl } = member;
  const asked = cluster.member((index + 1) % cluster.members.length).clientUrl;
  const find = (members: readonly Member[]): Member | undefined =>
    members.find(({ peerURLs = [] }) => peerURLs.includes(peerUrl));
  const old = find(await membersAt(asked));

  await until(asked, (members) => find(members)?.ID !== old?.ID, ["MemberRemove", { ID: old?.ID ?? 0 }]);
  await member.kill();
  rmSync(member.dataDir, { recursive: true, force: true });
  await until(asked, (members) => find(members) !== undefined, ["MemberAdd", { peerURLs: [peerUrl], isLearner }]);
  member.addFlags("--initial-cluster-state=existing");
  member.start();
  const added = find(await membersAt(asked));
  await until(asked, (members) => find(members)?.isLearner !== true, ["MemberPromote", { ID: added?.ID ?? 0 }]);
  await member.ready();
}

/** Repeats a membership change until the member list reflects it, because a failed request has an unknown outcome. */
async function until<R extends Rpc>(
  url: string,
  isDone: (members: readonly Member[]) => boolean,
  [rpc, request]: readonly [R, RequestOf<R>],
): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  let answer = "no error";
  while (!isDone(await membersAt(url))) {
    if (performance.now() > deadline) throw new Error(`${rpc} did not take effect in time: ${answer}`);
    const channel = await Channel.connect(url);
    const got = await callRpc(channel, rpc, request);
    channel.close();
    if (!got.ok) answer = got.message;
    await delay(100);
  }
}

async function membersAt(url: string): Promise<readonly Member[]> {
  const deadline = performance.now() + TIMEOUT_MS;
  for (;;) {
    const channel = await Channel.connect(url);
    const answer = await callRpc(channel, "MemberList", { linearizable: true });
    channel.close();
    if (answer.ok) return answer.response.members ?? [];
    if (performance.now() > deadline) throw new Error(`cannot list the members at ${url}: ${answer.message}`);
    await delay(100);
  }
}

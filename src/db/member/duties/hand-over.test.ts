import assert from "node:assert/strict";
import test from "node:test";
import { systemClock } from "../../adapters/index.ts";
import { nodeIdOf } from "../../replica/index.ts";
import { handOver } from "./hand-over.ts";

/** Creates leader 1 with followers 2 and 3, of which 3 is further behind. `connected` lists the reachable ones. */
function leaderOfThree(connected: ReadonlySet<bigint>) {
  const progress = new Map([
    [nodeIdOf(3n), { matchIndex: 5, misses: 0 }],
    [nodeIdOf(2n), { matchIndex: 9, misses: 0 }],
  ]);
  const membership = { voters: [1n, 2n, 3n].map(nodeIdOf) };
  const lines: string[] = [];
  const note = (...line: unknown[]): void => void lines.push(String(line.at(-1)));
  return {
    replica: { role: "leader", raftStatus: () => ({ progress, membership }) },
    clock: systemClock,
    peers: { activeForMs: (member: bigint) => (connected.has(member) ? 0 : undefined) },
    log: { info: note, warn: note },
    lines,
  };
}

test("at shutdown, leadership is transferred to the connected voter with the highest match index", async () => {
  const chosen: bigint[] = [];
  const moveLeader = async (to: bigint): Promise<void> => void chosen.push(to);
  await handOver({ ...leaderOfThree(new Set([2n, 3n])), moveLeader });
  await handOver({ ...leaderOfThree(new Set([3n])), moveLeader });
  await handOver({ ...leaderOfThree(new Set()), moveLeader });
  assert.deepEqual(chosen, [2n, 3n]);
});

test("a leadership transfer at shutdown is abandoned if the target disconnects", async () => {
  const connected = new Set([2n]);
  const leader = leaderOfThree(connected);
  const moveLeader = (): Promise<void> => {
    connected.clear();
    return new Promise(() => undefined);
  };
  await handOver({ ...leader, moveLeader });
  assert.deepEqual(leader.lines, ["cannot transfer leadership; shutting down without it"]);
});

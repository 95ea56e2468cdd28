// Makes one member's log diverge from its cluster, by restoring the other two members from older volume snapshots.
import { cpSync, renameSync } from "node:fs";
import { wipe, write } from "./auto-cluster.ts";
import type { Cluster } from "./cluster.ts";
import type { MemberProcess } from "./member-process.ts";

/** The first two members are restored to before the put of "owner", and write that key again. Then the third starts. */
export async function fork(cluster: Cluster) {
  const [a, b, c] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  await cluster.startMembers();
  const snapshotOf = ({ dataDir }: MemberProcess) => `${dataDir}.snapshot`;
  for (const member of [a, b]) {
    member.signal("SIGSTOP");
    cpSync(member.dataDir, snapshotOf(member), { recursive: true });
    member.signal("SIGCONT");
  }
  for (let count = 0; count < 40; count++) await write(c, "owner", "before the restore");
  await c.stop();
  for (const member of [a, b]) {
    await wipe(member);
    renameSync(snapshotOf(member), member.dataDir);
  }
  const restoredAt = a.log.length;
  await cluster.startMembers([a, b]);
  await write(a, "owner", "after the restore");
  // A busy machine may have caused elections after the snapshots. With a higher term, the third member could win one.
  while (termOf(a.log.slice(restoredAt)) <= termOf(c.log)) {
    await a.stop();
    await cluster.startMembers([a]);
  }
  c.start();
  await c.logs(/the log has (forked|diverged)/);
  return { a, b, c };
}

/** The highest term in these log lines. */
function termOf(log: string): number {
  return Math.max(...[...log.matchAll(/"term": ?(\d+)/g)].map(([, term]) => Number(term)));
}

// The planted bugs for which no seed is known. Every other bug is hunted by planted-bugs.sim.test.ts.

/** What a seed would need to find each. That is a guess from reading the code. */
export const SURVIVORS: ReadonlyMap<string, string> = new Map([
  [
    "first-store-forgotten",
    "a second store while the first is persisted; its scenario in test/lab/simulator/replay stages that",
  ],
  ["older-store-accepted", "a new snapshot of the log while the store is being sent to a member"],
  ["segments-removed-too-early", "a power loss right after the removal, before the snapshot has its name"],
  ["lock-granted-from-stale-store", "a member that has applied the holder's unlock, but not the waiter's expiry"],
  ["unknown-caller-never-looked-up-again", "a new leader that a lagging member fails to look up at its first call"],
  ["successor-hides-removal", "a removed member that returns after all its peers were replaced at their addresses"],
  ["lagging-peer-vouches-for-newness", "a wiped member without `auto` that reaches only a peer that is catching up"],
  ["join-trusts-first-answer", "a wiped member without `auto` whose first peer missed its earlier start"],
  ["force-applied-at-every-start", "a restart with --force-new-cluster, which stays set in no seed"],
  ["silent-newcomer-promoted", "a request to join that arrives before the leader's first commit"],
  ["announcements-need-the-store", "all seeds return empty while the only other member still has an empty store"],
  [
    "lease-denied-by-replaced-leader",
    "a grant by the successor of a living leader; test/lab/simulator/replay stages that",
  ],
]);

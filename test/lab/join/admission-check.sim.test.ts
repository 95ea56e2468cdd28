// Tests the checker's rule that a cluster without a quorum admits no member.
import assert from "node:assert/strict";
import { WatchedDirectory } from "../../../src/lab/join/directory.ts";
import type { JoinStage } from "../../../src/lab/join/stage.ts";
import type { VirtualWait } from "../../../src/lab/join/waiting.ts";
import { episode } from "./episode.ts";

const REQUEST = { name: "h4", peerUrls: ["http://h4:2380"], replaces: undefined, isLearner: false };

/** Wipes two of three disks, and lets the third member admit a host. Returns the checker's error, if any. */
function* admitWithoutQuorum(
  stage: JoinStage,
  { quorumReturns }: { quorumReturns: boolean },
): Generator<void, unknown> {
  const [survivor = assert.fail(), ...others] = stage.machines;
  const disks = others.map((machine) => ({ machine, directory: machine.directory }));
  for (const machine of others) {
    machine.crash("wipe", stage.timeline.random("crash"));
    machine.directory = new WatchedDirectory();
  }
  const admission = stage.judge.admit(survivor, REQUEST, () => {
    if (quorumReturns) for (const { machine, directory } of disks) machine.directory = directory;
    return Promise.resolve({ type: "admitted", id: 4n, members: [] });
  });
  const errors: unknown[] = [];
  admission.then(
    () => errors.push(undefined),
    (error) => errors.push(error),
  );
  while (errors.length === 0) yield;
  return errors[0];
}

episode("the checker rejects an admission while the quorum is lost", function* (stage): VirtualWait {
  assert.match(String(yield* admitWithoutQuorum(stage, { quorumReturns: false })), /after its quorum was lost/);
});

episode("the checker allows an admission if the quorum returns during the request", function* (stage): VirtualWait {
  assert.equal(yield* admitWithoutQuorum(stage, { quorumReturns: true }), undefined);
});

// With automatic membership, a corrupt member may refuse to start in only a few cases. The simulator counts each as an
// "exclusion", a case that needs manual intervention.
import assert from "node:assert/strict";
import { DATA_LAYOUT, flipBit } from "../../../src/lab/engine/index.ts";
import type { JoinMachine } from "../../../src/lab/join/machine.ts";
import { awaitRecovery } from "../../../src/lab/join/recovery.ts";
import type { JoinStage } from "../../../src/lab/join/stage.ts";
import { type VirtualWait, wait } from "../../../src/lab/join/waiting.ts";
import { ServerConfigError } from "../../../src/server/start/index.ts";
import { episode } from "./episode.ts";

type Damage = (machine: JoinMachine, stage: JoinStage) => void;

/** Longer than an initial member waits for its peers. */
const ALONE_MS = 15_000;

const DAMAGES: Readonly<Record<string, Damage>> = {
  log({ directory }, { timeline }) {
    flipBit(directory.files, DATA_LAYOUT.wal, timeline.random("damage"));
    directory.markForReplacement("damaged");
  },
  identity(machine) {
    machine.directory = machine.directory.withDamagedIdentity();
  },
};

/** After a power failure, the first machine starts with this damage, and the others much later. */
function* startAlone(stage: JoinStage, damage: Damage): VirtualWait {
  const [first, ...others] = stage.machines.map((one) => one.crash("power failure", stage.timeline.random("crash")));
  damage(stage.machines[0] ?? assert.fail(), stage);
  first?.();
  yield* wait(stage, ALONE_MS);
  for (const start of others) start();
}

for (const [file, damage] of Object.entries(DAMAGES)) {
  episode(`a member with a corrupt ${file} waits for its initial peers instead of exiting`, function* (stage) {
    yield* startAlone(stage, damage);
    const refuse = () => stage.onStartRefused(stage.machines[0] ?? assert.fail(), new ServerConfigError("damaged"));
    assert.throws(refuse, /refuses to start: damaged/);
    yield* awaitRecovery(stage);
    assert.equal(stage.counts["runs with an exclusion"], 0);
  });

  episode(
    `a member with a corrupt ${file} needs manual intervention if it is the only initial peer`,
    function* (stage) {
      yield* startAlone(stage, damage);
      assert.equal(stage.counts["excluded: a damaged member that is its own only seed"], 1);
    },
    { sizes: [{ atMs: 0, hosts: 3, initialPeers: 1 }] },
  );
}

episode("a member whose identity file is missing needs manual intervention", function* (stage) {
  yield* startAlone(stage, (machine) => {
    machine.directory = machine.directory.without("identity");
  });
  yield* awaitRecovery(stage);
  assert.equal(stage.counts["excluded: files without an identity"], 1);
});

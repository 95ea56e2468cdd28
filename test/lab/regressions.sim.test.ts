// Reverts each fix in the simulator's own checkers, and verifies that its regression test then fails.
import { test } from "node:test";
import { assertCatches, type Catch } from "../mutations/tests-against-patches.ts";

const RENEWAL = {
  file: "test/lab/simulator/model.sim.test.ts",
  name: "the model accepts a lease renewal that arrives before the grant and is applied later",
};

const TAKEN_BACK: Readonly<Record<string, Catch>> = {
  "the model drops a renewal whose lease isn't granted yet": {
    patches: [
      {
        file: "src/lab/simulator/invariants/lease-deadlines.ts",
        find: "if (!isAlive && node.ledAt < arrivedAt) return false;",
        replace: "",
      },
    ],
    test: RENEWAL,
  },
  "the model drops a pending renewal in the event loop iteration that grants its lease": {
    patches: [
      {
        file: "src/lab/simulator/invariants/lease-deadlines.ts",
        find: "state.leases.some((granted) => granted.id === id) && ",
        replace: "",
      },
    ],
    test: RENEWAL,
  },
  "the transport checker allows message loss only when the sender closes the connection": {
    patches: [
      {
        file: "src/lab/engine/peers/transport-judge.ts",
        find: " || this.#hasNewUrls(receiver, sender)",
        replace: "",
      },
    ],
    test: {
      file: "src/lab/engine/peers/transport-judge.test.ts",
      name: "the transport checker allows a lost AppendEntries when the leader's address changes",
    },
  },
  "the simulated operator does not wipe a volume from an earlier epoch": {
    patches: [{ file: "src/lab/join/operator.ts", find: " || predatesEpoch", replace: "" }],
    test: {
      file: "test/lab/join/rare-joins.sim.test.ts",
      name: "the simulated operator wipes a volume that is rolled back to before all addresses changed",
    },
  },
};

for (const [mistake, caught] of Object.entries(TAKEN_BACK))
  test(`a regression test fails if ${mistake}`, () => assertCatches(caught));

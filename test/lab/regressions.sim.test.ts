// Reverts each fix in the simulator's own checkers, and verifies that its regression test then fails.
import { test } from "node:test";
import { assertCatches, type Catch } from "../mutations/tests-against-patches.ts";

const RENEWAL = {
  file: "test/lab/simulator/model.sim.test.ts",
  name: "a renewal that arrives before its lease's grant extends the lease in a later turn",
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
  "the model drops a waiting renewal in the turn of its lease's grant": {
    patches: [
      {
        file: "src/lab/simulator/invariants/lease-deadlines.ts",
        find: "state.leases.some((granted) => granted.id === id) && ",
        replace: "",
      },
    ],
    test: RENEWAL,
  },
  "the judge of the transport excuses only the sender's closed connections": {
    patches: [
      {
        file: "src/lab/engine/peers/transport-judge.ts",
        find: " || this.#hasNewUrls(receiver, sender)",
        replace: "",
      },
    ],
    test: {
      file: "src/lab/engine/peers/transport-judge.test.ts",
      name: "an append may be lost when the follower learns a new address of the leader",
    },
  },
  "the operator leaves a volume of an earlier epoch alone": {
    patches: [{ file: "src/lab/join/operator.ts", find: " || predatesEpoch", replace: "" }],
    test: {
      file: "test/lab/join/rare-joins.sim.test.ts",
      name: "the operator empties a volume that is rolled back to before all members moved",
    },
  },
};

for (const [mistake, caught] of Object.entries(TAKEN_BACK))
  test(`a test fails if ${mistake}`, () => assertCatches(caught));

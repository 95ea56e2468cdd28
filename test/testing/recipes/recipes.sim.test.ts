// `once`, `elect` and `live` under `keelson/testing`: their invariants under random faults, and single faults that need
// virtual time.
//
//   KEELSON_SEEDS=1..1000 node --test --test-name-pattern="random faults" test/testing/recipes/recipes.sim.test.ts
import { describe } from "node:test";
import { electSimulations } from "./elect.ts";
import { liveSimulations } from "./live.ts";
import { onceSimulations } from "./once.ts";
import { schedulerSimulations } from "./schedulers.ts";

describe("once", onceSimulations);
describe("once with a scheduler", schedulerSimulations);
describe("elect", electSimulations);
describe("live", liveSimulations);

import assert from "node:assert/strict";
import test from "node:test";
import { DeathWatch } from "./death-watch.ts";

type Event = "reached" | "ended" | "refused" | "connected" | "disconnected";

function deathsAfter(...events: Event[]): number {
  let deaths = 0;
  const watch = new DeathWatch(() => deaths++);
  for (const event of events) watch[event]();
  return deaths;
}

test("DeathWatch reports a crash when all connections have closed and a new one is refused, in any order", () => {
  assert.equal(deathsAfter("reached", "connected", "ended", "disconnected", "refused"), 1);
  assert.equal(deathsAfter("connected", "reached", "ended", "refused", "disconnected"), 1);
  assert.equal(deathsAfter("connected", "reached", "disconnected", "ended", "refused", "refused"), 1, "reported once");
});

test("DeathWatch does not report a peer that is still connected or was never reached", () => {
  assert.equal(deathsAfter("connected", "reached", "ended", "refused"), 0);
  assert.equal(deathsAfter("refused", "connected", "disconnected", "refused"), 0);
  assert.equal(deathsAfter("reached", "ended", "disconnected"), 0, "no connection was refused");
});

test("DeathWatch ignores a refused connection to a restarted peer that was never reachable", () => {
  assert.equal(deathsAfter("reached", "connected", "ended", "disconnected", "connected", "refused", "disconnected"), 0);
});

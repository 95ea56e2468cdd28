import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../test/db/api/manual-clock.ts";
import { loadConfig } from "../config/server-config.ts";
import type { StartConfig } from "../config/start-config.ts";
import { awaitAnnouncements } from "./sole-voter.ts";

const DEFAULTS = loadConfig([], {}).config;
const REACHABLE = { ...DEFAULTS, initialAdvertisePeerUrls: ["http://10.0.0.1:2380"] };

function delayMs(config: StartConfig, start: "first" | "restart", isSoleVoter = true): number {
  const clock = new ManualClock();
  void awaitAnnouncements(config, { start, peers: { isSoleVoter } }, clock);
  return [...clock.timers][0]?.atMs ?? 0;
}

test("a sole voter that could have had peers listens for announcements before it serves", () => {
  assert.equal(delayMs(REACHABLE, "first"), 900);
  assert.equal(delayMs(REACHABLE, "restart"), 900);
  assert.equal(delayMs({ ...REACHABLE, initialClusterState: "auto" }, "restart"), 900);
});

test("no other member is delayed", () => {
  assert.equal(delayMs(REACHABLE, "restart", false), 0);
  assert.equal(delayMs(DEFAULTS, "restart"), 0);
  assert.equal(delayMs({ ...REACHABLE, listenPeerUrls: [] }, "restart"), 0);
  assert.equal(delayMs({ ...REACHABLE, initialClusterState: "auto" }, "first"), 0);
  assert.equal(delayMs({ ...REACHABLE, forceDespiteLeader: true }, "restart"), 0);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Newcomer } from "./newcomer.ts";

test("a newcomer doesn't follow a cluster that has left the address of its seed, because it may be a copy", () => {
  const seed = { name: "a", peerUrls: ["http://a:2380"] };
  const moved = { name: "a", peerUrls: ["http://copy:2380"] };
  const newcomer = new Newcomer({ id: 2n, name: "b", peerUrls: ["http://b:2380"], seeds: [seed] }, 0);
  newcomer.announced({ ...moved, to: "b", leftUrls: seed.peerUrls });
  assert.deepEqual(newcomer.peers, [seed]);
  newcomer.announced({ ...moved, to: "b", leftUrls: ["http://elsewhere:2380"] });
  assert.deepEqual(newcomer.peers, [seed, moved]);
});

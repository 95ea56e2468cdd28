// The request rate below which a leader sends notices. test/course/replica-leaders.sim.test.ts tests their recipients.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Notices } from "./notices.ts";
import { Peers } from "./peers.ts";
import { RoundTrip } from "./round-trip.ts";
import { courseSettings } from "./settings.ts";
import { Timeouts } from "./timeouts.ts";

test("a leader sends notices only while requests are rare, despite occasional late arrivals", () => {
  assert.deepEqual(notifiedAfterRequests({ gapMs: 60 }), []);
  assert.deepEqual(notifiedAfterRequests({ gapMs: 75 }), ["0001"]);
  assert.deepEqual(notifiedAfterRequests({ gapMs: 150 }), ["0001"]);
});

function notifiedAfterRequests({ gapMs }: { gapMs: number }): string[] {
  const notified: string[] = [];
  const notices = new Notices({
    node: { matchIndexOf: () => 0 },
    peers: new Peers({ id: "0000", others: ["0001", "0002"], isRestored: false }, 0),
    outbox: { sendNotice: (to) => notified.push(to) },
    settings: courseSettings,
    timeouts: new Timeouts(courseSettings, new RoundTrip()),
  });
  for (let at = 0; at < 40; at++) notices.requestArrived(at * gapMs + (at % 9 === 0 ? 20 : 0));
  notices.send({ responses: 1 }, 40 * gapMs);
  return notified;
}

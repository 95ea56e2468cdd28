// The request rate below which a leader sends notices.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Notices } from "./notices.ts";
import { Peers } from "./peers.ts";
import { courseSettings } from "./settings.ts";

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
  });
  for (let at = 0; at < 40; at++) notices.requestArrived(at * gapMs + (at % 9 === 0 ? 20 : 0));
  notices.send(40 * gapMs);
  return notified;
}

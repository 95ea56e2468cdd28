import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { describeSocketError, isConnectionRefused, setConnectTimeout } from "./connecting.ts";

/** A socket that is connecting to `host`, under a mocked clock. */
function connecting(t: TestContext, host: string): net.Socket {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const socket = new net.Socket().on("error", () => undefined);
  setConnectTimeout(socket, { host, port: 2380 });
  return socket;
}

test("a slow DNS lookup does not count towards the peer connection timeout", (t) => {
  const socket = connecting(t, "m.test");
  t.mock.timers.tick(9000);
  socket.emit("lookup");
  t.mock.timers.tick(2999);
  assert.equal(socket.destroyed, false);
  t.mock.timers.tick(1);
  assert.equal(socket.errored?.message, "no answer in time");
});

test("a hanging DNS lookup is reported as a resolution failure, not as an unresponsive peer", (t) => {
  const socket = connecting(t, "m.test");
  t.mock.timers.tick(10_000);
  assert.equal(socket.errored?.message, "cannot resolve m.test: no answer in time");
});

test("the connection error for a host with several addresses includes the reason for each", async () => {
  // Both reach this machine. A Mac has no other address in 127.0.0.0/8.
  const addresses = ["127.0.0.1", "0.0.0.0"].map((address) => ({ address, family: 4 }));
  const lookup: net.LookupFunction = (_host, _options, done) => done(null, addresses);
  // By default, Node gives up on the first address so soon that a busy machine reports ETIMEDOUT.
  const socket = net.connect({ host: "m.test", port: 1, lookup, autoSelectFamilyAttemptTimeout: 60_000 });
  const [error] = await once(socket, "error");
  assert.equal(describeSocketError(error), "connect ECONNREFUSED 127.0.0.1:1; connect ECONNREFUSED 0.0.0.0:1");
  assert.equal(isConnectionRefused(error), true);
});

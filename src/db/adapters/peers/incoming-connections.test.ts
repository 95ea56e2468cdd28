// Accepted connections, with sockets and a clock that the test controls.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { RunClock } from "../../../../test/support/memory/clock.ts";
import { FrameBudget } from "./frame-budget.ts";
import { bodyOf, encodeFrame } from "./frames.ts";
import { LANES, type LaneName, PING, PONG, PREAMBLE, PROTOCOL_VERSION, writeHello } from "./hello.ts";
import { IncomingConnections } from "./incoming-connections.ts";
import { NODE_RUNTIME } from "./runtime.ts";
import { StatisticsByPeer } from "./statistics.ts";

const PING_INTERVAL_MS = 100_000;
const PING_FRAME = encodeFrame((writer) => {
  writer.uint8(PING);
  writer.float64(0);
});

/** Sets up member a to accept connections from member b. */
function callee(t: TestContext) {
  const clock = new RunClock();
  const lost: net.Socket[] = [];
  const connections = new IncomingConnections({
    describePeer: (peer) => `peer ${peer}`,
    ids: () => ({ clusterId: 7n, memberId: "a" }),
    secret: () => undefined,
    runtime: { ...NODE_RUNTIME, clock },
    statistics: new StatisticsByPeer(),
    pingIntervalMs: PING_INTERVAL_MS,
    log: () => undefined,
    isStarting: () => false,
    refuses: () => undefined,
    onFrame: () => undefined,
    budget: new FrameBudget(assert.fail),
    onHttp: undefined,
    onConnected: () => undefined,
    onLost: ({ socket }) => lost.push(socket),
  });
  t.after(() => connections.close());
  const call = (lane: LaneName) => {
    const socket = new net.Socket();
    const { mock } = t.mock.method(socket, "write", () => true);
    const receive = (...bytes: readonly Uint8Array[]) => socket.emit("data", Buffer.concat(bytes));
    const versions = { versionMin: PROTOCOL_VERSION.min, versionMax: PROTOCOL_VERSION.max };
    const hello = encodeFrame((writer) => writeHello(writer, { clusterId: 7n, from: "b", to: "a", lane, ...versions }));
    connections.accept(socket);
    receive(PREAMBLE, hello);
    assert.equal(mock.callCount(), 1, "the hello is answered");
    mock.resetCalls();
    const pongs = () => mock.calls.filter((write) => bodyOf(Buffer.from(write.arguments[0] ?? ""))[0] === PONG).length;
    return { socket, receive, pongs };
  };
  return { clock, lost, call };
}

test("a replaced peer connection is not reported as lost, but its replacement is when it closes", async (t) => {
  const { lost, call } = callee(t);
  const [first, second] = [call("urgent").socket, call("urgent").socket];
  await once(first, "close");
  assert.equal(lost.length, 0);
  await once(second.destroy(), "close");
  assert.deepEqual(
    lost.map((socket) => socket === second),
    [true],
  );
});

test("only the bulk connection repeats the last pong while a long frame is arriving", (t) => {
  const { clock, call } = callee(t);
  const long = encodeFrame((writer) => writer.text("entries"));
  const pongs = LANES.map((lane) => {
    const { receive, pongs } = call(lane);
    receive(PING_FRAME, long.subarray(0, -2));
    clock.skip(PING_INTERVAL_MS + 1);
    receive(long.subarray(-2, -1));
    return [lane, pongs()];
  });
  assert.deepEqual(Object.fromEntries(pongs), { urgent: 1, bulk: 2 });
});

test("a corrupt frame closes its peer connection, whether urgent or bulk", (t) => {
  const { call } = callee(t);
  for (const lane of LANES) {
    const { socket, receive } = call(lane);
    receive(PING_FRAME);
    assert.equal(socket.destroyed, false, lane);
    receive(PING_FRAME.subarray(0, -1), Uint8Array.of(1));
    assert.equal(socket.destroyed, true, lane);
  }
});

// Tests peer authentication with a shared secret that is never transmitted.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import test, { type TestContext } from "node:test";
import { eventually } from "../../../../test/support/eventually.ts";
import { ClusterSecret } from "./cluster-secret.ts";
import { TcpTransport } from "./tcp-transport.ts";

const LOCALHOST = "127.0.0.1";
const SECRETS = [
  "a secret that nobody outside of the cluster knows",
  "its successor, which is longer than necessary",
] as const;
const [FIRST, SECOND] = SECRETS;

interface Member {
  readonly transport: TcpTransport;
  readonly port: number;
  readonly log: string[];
}

const strict = (...secrets: [string, ...string[]]) => new ClusterSecret(secrets, { isRequired: true });
const lenient = (...secrets: [string, ...string[]]) => new ClusterSecret(secrets, { isRequired: false });

async function start(t: TestContext, id: string, secret: ClusterSecret | undefined): Promise<Member> {
  const log: string[] = [];
  const transport = await TcpTransport.listen({
    clusterId: 1n,
    memberId: id,
    listen: [{ host: LOCALHOST, port: 0 }],
    onMessage: () => undefined,
    log: (_, text) => log.push(text),
    secret: () => secret,
  });
  t.after(() => transport.close());
  return { transport, port: transport.addresses[0]?.port ?? 0, log };
}

/** Connects `a` to `b`, and returns the first line that each side logs, if any. */
async function call(
  t: TestContext,
  own: ClusterSecret | undefined,
  theirs: ClusterSecret | undefined,
): Promise<readonly (string | undefined)[]> {
  const [a, b] = [await start(t, "a", own), await start(t, "b", theirs)];
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:${b.port}`]]]));
  await eventually("the refusal is logged", () => a.log.length > 0);
  return [a.log[0], b.log[0]];
}

const CONNECTED = /^connected to peer b/;

test("peers connect only if they have the same cluster secret", async (t) => {
  assert.match((await call(t, strict(FIRST), strict(FIRST)))[0] ?? "", CONNECTED);
  const [unaware, asked] = await call(t, undefined, strict(FIRST));
  assert.match(
    unaware ?? "",
    /rejected the connection: members of this cluster share a secret: set --peer-secret-file/,
  );
  assert.match(asked ?? "", /^refused a connection from .* members of this cluster share a secret/);
  const [other] = await call(t, strict(SECOND), strict(FIRST));
  assert.match(other ?? "", /its --peer-secret-file does not match the secret/);
  const [alone] = await call(t, strict(FIRST), undefined);
  assert.match(alone ?? "", /did not prove that it knows the cluster secret/);
});

test("peers can connect at every stage of introducing or rotating the cluster secret", async (t) => {
  const stages: readonly [string, ClusterSecret | undefined, ClusterSecret | undefined][] = [
    ["the first members have it", lenient(FIRST), undefined],
    ["the first members require it", strict(FIRST), lenient(FIRST)],
    ["a second one is added", strict(FIRST, SECOND), strict(FIRST)],
    ["the second one is used", strict(SECOND, FIRST), strict(FIRST, SECOND)],
    ["the first one is removed", strict(SECOND), strict(SECOND, FIRST)],
  ];
  for (const [stage, one, other] of stages) {
    assert.match((await call(t, one, other))[0] ?? "", CONNECTED, stage);
    assert.match((await call(t, other, one))[0] ?? "", CONNECTED, `${stage}, the other way round`);
  }
});

test("a recorded peer handshake does not contain the secret and cannot be replayed", async (t) => {
  const [a, b] = [await start(t, "a", strict(FIRST)), await start(t, "b", strict(FIRST))];
  const calls: Buffer[][] = [];
  const received: Buffer[] = [];
  const recorder = net.createServer((socket) => {
    const onward = net.connect(b.port, LOCALHOST);
    const sent: Buffer[] = [];
    calls.push(sent);
    socket.on("data", (bytes: Buffer) => sent.push(bytes)).pipe(onward);
    onward.on("data", (bytes: Buffer) => received.push(bytes)).pipe(socket);
    for (const end of [socket, onward]) end.on("error", () => undefined);
    t.after(() => socket.destroy());
  });
  recorder.listen(0, LOCALHOST);
  await once(recorder, "listening");
  t.after(() => recorder.close());
  const address = recorder.address();
  assert.ok(address !== null && typeof address === "object");
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:${address.port}`]]]));
  await eventually("the refusal is logged", () => a.log.length > 0);
  assert.match(a.log[0] ?? "", CONNECTED);
  for (const bytes of [...calls, received]) assert.ok(!Buffer.concat(bytes).includes(FIRST));

  const thief = net.connect(b.port, LOCALHOST).resume();
  for (const bytes of calls[0] ?? []) thief.write(bytes);
  await once(thief, "close");
  assert.match(b.log[0] ?? "", /does not match the secret of this cluster/);
});

test("a peer counts as rejected while the secrets differ, but not after it has stopped", async (t) => {
  for (const [own, theirs] of [
    [strict(FIRST), strict(SECOND)],
    [undefined, strict(FIRST)],
    [strict(FIRST), undefined],
  ]) {
    const [a, b] = [await start(t, "a", own), await start(t, "b", theirs)];
    a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:${b.port}`]]]));
    await eventually("the peer is rejected", () => a.transport.isRejected("b"));
    b.transport.close();
    await eventually("the peer is silent", () => !a.transport.isRejected("b"));
    a.transport.close();
  }
});

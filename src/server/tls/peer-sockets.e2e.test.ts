import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { pino } from "pino";
import { eventually } from "../../../test/support/eventually.ts";
import { TestAuthority } from "../../../test/support/pki/openssl-authority.ts";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { ClusterSecret, TcpTransport } from "../../db/adapters/index.ts";
import { loadConfig } from "../config/server-config.ts";
import { createPeerQuery, type PeerAccess } from "../peers/index.ts";
import { Security } from "./security.ts";

const LOCALHOST = "127.0.0.1";

interface Member {
  readonly transport: TcpTransport;
  readonly port: number;
  readonly log: string[];
  readonly access: PeerAccess;
}

async function start(t: TestContext, id: string, flags: readonly string[], secret?: ClusterSecret): Promise<Member> {
  const directory = temporaryDirectory();
  const { config } = loadConfig([`--data-dir=${directory}`, ...flags], {});
  const security = await Security.open(config, pino({ enabled: false }));
  const log: string[] = [];
  const transport = await TcpTransport.listen({
    clusterId: 1n,
    memberId: id,
    listen: [{ host: LOCALHOST, port: 0, isSecure: true }],
    onMessage: () => undefined,
    log: (_, text) => log.push(text),
    sockets: security.peers.sockets,
    secret: () => secret,
  });
  t.after(() => {
    transport.close();
    security.close();
  });
  return { transport, port: transport.addresses[0]?.port ?? 0, log, access: security.peers };
}

/** Starts member `a`, connects it to member `b` at this URL, and returns its first log lines. */
async function call(t: TestContext, url: string, flags: readonly string[], secret?: ClusterSecret): Promise<string> {
  const { transport, log } = await start(t, "a", flags, secret);
  transport.setPeers(new Map([["b", [url]]]));
  await eventually("a line is logged", () => log.length > 0);
  return log.join();
}

test("an https:// peer port accepts plaintext connections only with --peer-allow-insecure", async (t) => {
  const authority = new TestAuthority();
  const { certFile, keyFile } = authority.issue("member");
  const flags = ["--peer-cert-file", certFile, "--peer-key-file", keyFile, "--peer-trusted-ca-file", authority.caFile];
  const [moving, moved] = [await start(t, "b", [...flags, "--peer-allow-insecure"]), await start(t, "b", flags)];
  assert.match(await call(t, `http://${LOCALHOST}:${moving.port}`, flags), /^connected to peer b/);
  assert.match(await call(t, `https://${LOCALHOST}:${moving.port}`, flags), /^connected to peer b/);
  assert.match(await call(t, `http://${LOCALHOST}:${moved.port}`, flags), /^cannot connect to peer b/);
  assert.match(await call(t, `https://${LOCALHOST}:${moved.port}`, flags), /^connected to peer b/);
});

test("a peer whose certificate is not allowed receives the reason", async (t) => {
  const authority = new TestAuthority();
  const flagsOf = (name: string): readonly string[] => {
    const { certFile, keyFile } = authority.issue(name);
    return ["--peer-cert-file", certFile, "--peer-key-file", keyFile, "--peer-trusted-ca-file", authority.caFile];
  };
  const strict = await start(t, "b", [...flagsOf("b"), "--peer-cert-allowed-cn=b,c"]);
  const reason = 'remote error: tls: bad certificate: the common name "a" is not allowed';
  const url = `https://${LOCALHOST}:${strict.port}`;
  assert.equal(
    await call(t, url, flagsOf("a")),
    `cannot connect to peer b: the peer rejected the connection: ${reason}`,
  );

  const ask = async (flags: readonly string[]): Promise<readonly string[]> => {
    const refusals: string[] = [];
    const { access } = await start(t, "a", flags);
    assert.deepEqual(await createPeerQuery({ ...access, refused: (_, text) => void refusals.push(text) })([url]), []);
    return refusals;
  };
  assert.deepEqual(await ask(flagsOf("a")), [`request rejected: ${reason}`]);
  assert.deepEqual(await ask([...flagsOf("c"), "--peer-cert-allowed-cn=c"]), ['the common name "b" is not allowed']);
});

test("with self-signed certificates, the peer secret detects a man in the middle", async (t) => {
  const secret = new ClusterSecret(["x".repeat(32)], { isRequired: true });
  const b = await start(t, "b", ["--peer-auto-tls"], secret);
  const callAt = (port: number): Promise<string> =>
    call(t, `https://${LOCALHOST}:${port}`, ["--peer-auto-tls"], secret);
  assert.match(await callAt(b.port), /^connected to peer b/);

  const { cert, key } = new TestAuthority().issue("anyone");
  const between = tls.createServer({ cert, key }, (socket) => {
    const onward = tls.connect({ host: LOCALHOST, port: b.port, rejectUnauthorized: false });
    for (const end of [socket, onward]) end.on("error", () => undefined);
    socket.pipe(onward).pipe(socket);
  });
  between.listen(0, LOCALHOST);
  await once(between, "listening");
  t.after(() => between.close());
  const address = between.address();
  assert.ok(address !== null && typeof address === "object");
  assert.match(
    await callAt(address.port),
    /^cannot connect to peer b: its --peer-secret-file does not match the secret/,
  );
});

test("stalled TLS handshakes do not prevent a peer from connecting", async (t) => {
  const b = await start(t, "b", ["--peer-auto-tls"]);
  const silent = Array.from({ length: 200 }, () => net.connect(b.port, LOCALHOST).resume());
  t.after(() => {
    for (const socket of silent) socket.destroy();
  });
  const first = once(silent[0] ?? assert.fail(), "close");
  for (const socket of silent) socket.on("error", () => undefined);
  assert.match(await call(t, `https://${LOCALHOST}:${b.port}`, ["--peer-auto-tls"]), /^connected to peer b/);
  await first;
});

test("peer connections use the configured source address, with and without TLS", {
  skip: process.platform !== "linux" && "needs Linux", // for a second address on loopback
}, async (t) => {
  const { config } = loadConfig([`--data-dir=${temporaryDirectory()}`], {});
  const security = await Security.open({ ...config, peerLocalAddress: "127.0.0.2" }, pino({ enabled: false }));
  t.after(() => security.close());
  await using server = net.createServer().listen(0, LOCALHOST);
  await once(server, "listening");
  const { port } = server.address() as net.AddressInfo;
  for (const isSecure of [false, true]) {
    const socket = security.peers.sockets.connect({ host: "localhost", port, isSecure }, () => {});
    const [accepted] = await once(server, "connection");
    const { remoteAddress } = accepted;
    for (const end of [socket, accepted]) end.destroy();
    assert.equal(remoteAddress, "127.0.0.2");
  }
});

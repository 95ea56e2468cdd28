// The peer port of a member, before and after the member has started.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type TestContext, test } from "node:test";
import { start } from "../../../test/db/adapters/transports.ts";
import { freePorts } from "../../../test/support/cluster/ports.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { ClusterSecret, TCP_SOCKETS } from "../../db/adapters/index.ts";
import { NODE_RUNTIME } from "../../db/adapters/peers/index.ts";
import { type Announcement, type Peer, peerClusterId } from "../../db/join/index.ts";
import type { PeerListener } from "../../db/member/index.ts";
import { loadConfig } from "../config/server-config.ts";
import type { MemberIdentity } from "../identity/index.ts";
import { announce } from "./join-requests.ts";
import { Peers } from "./peers.ts";

const ignore = (): undefined => undefined;
const SECRET = new ClusterSecret(["s".repeat(32)], { isRequired: true });
const ACCESS = { sockets: TCP_SOCKETS, runtime: NODE_RUNTIME, secret: () => SECRET };
const IDENTITY: MemberIdentity = {
  clusterId: 7n,
  memberId: 1n,
  epoch: 9n,
  firstMembers: [],
  foundMembers: [],
  logCreated: true,
  removed: false,
};

async function listen(
  t: TestContext,
  state: "auto" | "new",
  announced: (announcement: Announcement) => void = ignore,
  otherSeeds: readonly Peer[] = [],
) {
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const urls = [`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`, `--initial-cluster=a=${url}`];
  const { config } = loadConfig(["--name=a", ...urls], {});
  const peers = await Peers.listen(
    { ...config, initialClusterState: state, initialCluster: [...config.initialCluster, ...otherSeeds] },
    {
      identity: IDENTITY,
      isFirstStart: false,
      newcomer: state === "auto" ? { report: undefined, moved: undefined, announced } : undefined,
      access: ACCESS,
      log: { info: ignore, warn: ignore, error: ignore, fatal: ignore },
      onRoundTrip: ignore,
      answerPage: ignore,
    },
  );
  t.after(() => peers.close());
  return { peers, url };
}

test("a member receives announcements while it is still searching for its cluster", async (t) => {
  const heard: string[] = [];
  const { url } = await listen(t, "auto", ({ name }) => heard.push(name));
  await announce({ peerUrls: [url] }, { name: "b", peerUrls: ["http://127.0.0.1:1"], to: "a" }, ACCESS);
  assert.deepEqual(heard, ["b"]);
});

test("a member accepts a peer from its own epoch, and rejects a peer from an earlier epoch", async (t) => {
  const { peers, url } = await listen(t, "new");
  const members = () => [1n, 2n].map((id) => ({ id, peerUrls: [] }));
  const replica = { members, wasRemoved: () => false };
  peers.connect({ replica, connected: ignore, died: ignore } as unknown as PeerListener);
  const firstLineOf = async (identity: MemberIdentity): Promise<string> => {
    const { transport, log } = await start(t, "2", { clusterId: peerClusterId(identity), secret: ACCESS.secret });
    transport.setPeers(new Map([["1", [url]]]));
    return await eventually("the call is answered", () => log[0] ?? false);
  };
  assert.match(
    await firstLineOf({ ...IDENTITY, epoch: undefined }),
    /rejected the connection: this is a member of cluster/,
  );
  assert.match(await firstLineOf(IDENTITY), /^connected to peer 1/);
});

test("without auto, a member announces itself to a silent member, but not to a former initial member", async (t) => {
  const record = async (name: string) => {
    const [port] = await freePorts(1);
    const paths: unknown[] = [];
    const server = createServer((request, response) => response.end(String(paths.push(request.url))));
    t.after(() => server.close());
    await once(server.listen(port, "127.0.0.1"), "listening");
    return { name, peerUrls: [`http://127.0.0.1:${port}`], clientUrls: [], paths };
  };
  const [silent, former] = [await record("b"), await record("c")];
  const { peers, url } = await listen(t, "new", ignore, [former]);
  const members = () => [
    { id: 1n, peerUrls: [url] },
    { id: 2n, ...silent },
  ];
  const replica = { members, clusterVersion: 1, wasRemoved: () => false };
  peers.connect({ replica, connected: ignore, died: ignore } as unknown as PeerListener);
  await eventually("two announcements arrive", () => silent.paths.length >= 2);
  assert.deepEqual([new Set(silent.paths), former.paths], [new Set(["/announce"]), []]);
});

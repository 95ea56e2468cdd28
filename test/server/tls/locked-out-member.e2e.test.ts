// A restarted member that cannot authenticate with its peers must not delay Go clients.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";

/** Whether the member rejects a Go client's call well before the 5 s for which it delays calls if peers are silent. */
async function rejectsEarly(clientUrl: string): Promise<boolean> {
  const response = await fetch(`${clientUrl}/v3/kv/range`, {
    method: "POST",
    headers: { "grpc-metadata-client-api-version": "3.6" },
    body: JSON.stringify({ key: btoa("k") }),
    signal: AbortSignal.timeout(1000),
  }).catch(() => undefined);
  await response?.body?.cancel();
  return response?.status === 503;
}

test("a member rejects Go clients early only while failed authentication rules out a quorum", async (t) => {
  const [ours, theirs] = [new TestAuthority(), new TestAuthority()];
  const tlsFlags = (issuer: TestAuthority, trusted: TestAuthority): string[] => {
    const { certFile, keyFile } = issuer.issue("member", { san: "IP:127.0.0.1" });
    return [`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`, `--peer-trusted-ca-file=${trusted.caFile}`];
  };
  const cluster = await Cluster.create({ product: "keelson", size: 3, flags: tlsFlags(ours, ours) });
  t.after(() => cluster.stop());
  const peerUrls = cluster.members.map(({ peerUrl }) => peerUrl);
  for (const member of cluster.members) {
    for (const url of peerUrls)
      member.flags = member.flags.map((flag) => flag.replace(url, url.replace("http", "https")));
    member.start();
  }
  await Promise.all(cluster.members.map((member) => member.ready()));
  const [member = assert.fail(), peer = assert.fail()] = cluster.members;
  // First the peers distrust the member, and then the member distrusts its peers.
  for (const trusted of [ours, theirs]) {
    await member.stop();
    member.addFlags(...tlsFlags(theirs, trusted));
    member.start();
    await member.alive();
    await eventually("the member has loaded its data", async () => {
      const body = JSON.stringify({ key: btoa("k"), serializable: true });
      return (await (await fetch(`${member.clientUrl}/v3/kv/range`, { method: "POST", body })).text()).includes(
        "header",
      );
    });
    await eventually("calls are rejected early", () => rejectsEarly(member.clientUrl));
  }
  await peer.stop();
  await eventually("calls wait for the silent peer", async () => !(await rejectsEarly(member.clientUrl)));
});

// A process for a member that is about to join a running cluster.
import path from "node:path";
import type { Client } from "../../src/client/index.ts";
import { MemberProcess } from "../support/cluster/member-process.ts";

/** One with the flags that `member add` tells; it was added with `peerUrl`, and is not started yet. */
export async function joiningMember(
  client: Client,
  { name, peerUrl, clientPort, directory }: { name: string; peerUrl: string; clientPort: number; directory: string },
): Promise<MemberProcess> {
  const members = await client.cluster.members();
  const initialCluster = members.map(({ name: known, peerUrls }) => `${known === "" ? name : known}=${peerUrls[0]}`);
  return new MemberProcess({
    product: "keelson",
    name,
    clientUrl: `http://127.0.0.1:${clientPort}`,
    logFile: path.join(directory, `${name}.log`),
    flags: [
      ...[`--name=${name}`, `--data-dir=${path.join(directory, name)}`, "--initial-cluster-state=existing"],
      ...[`--listen-client-urls=http://127.0.0.1:${clientPort}`, `--listen-peer-urls=${peerUrl}`],
      ...[`--initial-advertise-peer-urls=${peerUrl}`, `--initial-cluster=${initialCluster.join(",")}`],
    ],
  });
}

// GET /process on the peer port: the random id of the process that answers. It shows whom a peer URL leads to.
import * as z from "zod";
import { peerAddressOf } from "../../db/adapters/peers/index.ts";
import type { JoinRequest } from "../../db/join/index.ts";
import { ask, type PeerAccess } from "./peer-request.ts";
import { decimalId, parseJson } from "./remote-cluster.ts";

export const PROCESS_PATH = "/process";

const schema = z.object({ processId: decimalId, peerClusterId: decimalId, memberId: decimalId });

/** Until the process has an identity, its cluster is 0. */
export type RemoteProcess = z.infer<typeof schema>;

/** The answers that arrive in time. Only processes with --initial-cluster-state=auto answer. */
export async function askProcesses(
  peerUrls: readonly string[],
  access: PeerAccess & { readonly timeoutMs?: number },
): Promise<readonly RemoteProcess[]> {
  const texts = await askEach(peerUrls, PROCESS_PATH, access);
  return texts.flatMap((text) => parseJson(text, schema) ?? []);
}

/** Calls a newcomer's peer URLs, for `addressRefusal`. */
export async function callBack(
  { peerUrls, processId }: JoinRequest,
  access: PeerAccess,
): Promise<readonly (bigint | undefined)[]> {
  const processes = await askProcesses(peerUrls, access);
  if (processes.length > 0 || processId !== undefined) return processes.map((process) => process.processId);
  // A newcomer of an earlier release can show only that a process like itself runs there.
  return (await askEach(peerUrls, "/version", access)).map(() => undefined);
}

async function askEach(peerUrls: readonly string[], path: string, access: PeerAccess): Promise<readonly string[]> {
  const addresses = peerUrls.flatMap((url) => peerAddressOf(url) ?? []);
  const texts = await Promise.all(addresses.map((address) => ask(address, path, access)));
  return texts.filter((text) => text !== undefined);
}

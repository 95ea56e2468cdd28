// A forwarded request to transfer leadership. A follower sends it to the leader's peer port.
//
//   POST /leader?to=10501334649042878790
//   200  {"outcome":"started"}
import * as z from "zod";
import { peerAddressOf } from "../../db/adapters/peers/index.ts";
import type { TransferOutcome } from "../../db/member/index.ts";
import type { MemberId } from "../../db/replica/index.ts";
import { type PeerAccess, requestPeer } from "./peer-request.ts";

const PATH = "/leader";
const OUTCOMES = ["started", "not-leader", "bad-target"] as const satisfies readonly TransferOutcome[];
const schema = z.object({ outcome: z.enum(OUTCOMES) });

/** Resolves with "not-leader" if the member at these URLs doesn't respond, or doesn't support the request. */
export async function requestTransfer(
  peerUrls: readonly string[],
  target: MemberId,
  access: PeerAccess,
): Promise<TransferOutcome> {
  for (const url of peerUrls) {
    const address = peerAddressOf(url);
    const text = address && (await requestPeer(address, `${PATH}?to=${target}`, { ...access, method: "POST" }));
    if (text !== undefined) return schema.parse(JSON.parse(text)).outcome;
  }
  return "not-leader";
}

/** Handles POST /leader, and returns the JSON response. Returns undefined for any other request. */
export function handleTransferRequest(
  { pathname, searchParams }: URL,
  transfer: (to: MemberId) => TransferOutcome | undefined,
): string | undefined {
  const to = searchParams.get("to") ?? "";
  if (pathname !== PATH || !/^\d{1,20}$/.test(to)) return undefined;
  return JSON.stringify({ outcome: transfer(BigInt(to)) ?? "not-leader" });
}

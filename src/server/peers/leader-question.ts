// Hands leadership over for a member that isn't the leader: it asks the leader on its peer port, and the leader answers what came of it.
//
//   POST /leader?to=10501334649042878790
//   200  {"outcome":"started"}
import * as z from "zod";
import { peerAddressOf } from "../../db/adapters/index.ts";
import type { MemberId, Replica } from "../../db/replica/index.ts";
import { ask, type PeerAccess } from "../bootstrap/index.ts";

const PATH = "/leader";
const OUTCOMES = ["started", "not-leader", "bad-target"] as const satisfies readonly TransferOutcome[];
const schema = z.object({ outcome: z.enum(OUTCOMES) });

export type TransferOutcome = ReturnType<Replica["transferLeadership"]>;

/** Resolves with "not-leader" if the member at these URLs doesn't answer, or doesn't know the question. */
export async function askToHandOver(
  peerUrls: readonly string[],
  target: MemberId,
  access: PeerAccess,
): Promise<TransferOutcome> {
  for (const url of peerUrls) {
    const address = peerAddressOf(url);
    const text = address && (await ask(address, `${PATH}?to=${target}`, { ...access, method: "POST" }));
    if (text !== undefined) return schema.parse(JSON.parse(text)).outcome;
  }
  return "not-leader";
}

/** The answer to a POST; undefined: it asks something else. */
export function answerToPost(
  { pathname, searchParams }: URL,
  transfer: (to: MemberId) => TransferOutcome | undefined,
): string | undefined {
  const to = searchParams.get("to") ?? "";
  if (pathname !== PATH || !/^\d{1,20}$/.test(to)) return undefined;
  return JSON.stringify({ outcome: transfer(BigInt(to)) ?? "not-leader" });
}

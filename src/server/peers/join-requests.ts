// The POST requests on the peer port: announcements, and the requests of --initial-cluster-state=auto.
// docs/internals/peer-protocol.md lists them.
import * as z from "zod";
import { printable } from "../../base/index.ts";
import { peerAddressOf } from "../../db/adapters/peers/index.ts";
import type { Announcement, JoinOutcome, JoinRequest, Peer } from "../../db/join/index.ts";
import { backupHash } from "../identity/index.ts";
import { type PeerAccess, requestPeer } from "./peer-request.ts";
import { decimalId, logReport, memberList, parseJson, toWireJson } from "./remote-cluster.ts";

export const JOIN_PATH = "/join";
export const ANNOUNCE_PATH = "/announce";
export const UNFIT_PATH = "/unfit";

/**
 * The leader commits up to three entries per join. With a shorter timeout, each retry could replace the member ID that
 * the previous attempt was about to receive.
 */
const JOIN_TIMEOUT_MS = 30_000;

const peerSchema = z.object({
  name: z.string().max(1024).default(""),
  peerUrls: z.array(z.string().refine((url) => peerAddressOf(url) !== undefined)).min(1),
});
const requestSchema = peerSchema.extend({
  clusterId: decimalId.optional(),
  epoch: decimalId.optional(),
  processId: decimalId.optional(),
  formerId: decimalId.optional(),
  replaces: decimalId.optional(),
  isLearner: z.boolean().default(false),
  wasRemoved: z.boolean().optional(),
  onlyLeaves: z.boolean().optional(),
});
const claimSchema = z.object({
  clusterId: decimalId,
  epoch: decimalId.optional(),
  historyId: decimalId.optional(),
  backup: backupHash.optional(),
  restoredFrom: decimalId.optional(),
  memberId: decimalId,
  isSoleVoter: z.boolean(),
  hasLeader: z.boolean(),
  listsRecipient: z.boolean().optional(),
  recipientId: decimalId.optional(),
  runningVoters: z.int().optional(),
  quorum: z.int().positive().optional(),
  ...logReport,
  isEstablished: z.boolean().optional(),
});
const announcementSchema = peerSchema.extend({
  to: z.string().optional(),
  leftUrls: z.array(z.string()).optional(),
  tokens: z.array(z.string()).optional(),
  claim: claimSchema.optional(),
});
const noticeSchema = z.object({
  peerClusterId: decimalId,
  memberId: decimalId,
  unfitness: z.enum(["rolled-back", "corrupt"]),
});
const outcomeSchema = z.discriminatedUnion("type", [
  z.object({
    type: z.literal("admitted"),
    id: decimalId,
    members: memberList,
    warning: z.string().transform(printable).optional(),
  }),
  z.object({ type: z.literal("refused"), reason: z.string().transform(printable), isSurplus: z.boolean().optional() }),
]);

/** A notice from the leader that tells a member to request its own replacement. */
export type UnfitNotice = z.infer<typeof noticeSchema>;

/**
 * Asks the leader to add this member. Returns undefined if there is no response, in which case the outcome is unknown.
 */
export async function requestJoin(
  leader: Peer,
  request: JoinRequest,
  access: PeerAccess,
): Promise<JoinOutcome | undefined> {
  const text = await post(leader, JOIN_PATH, { ...access, body: toWireJson(request), timeoutMs: JOIN_TIMEOUT_MS });
  return text === undefined ? undefined : parseJson(text, outcomeSchema);
}

/** Notifies `peer` that the caller is a member of a cluster. */
export async function announce(
  peer: Pick<Peer, "peerUrls">,
  announcement: Announcement,
  access: PeerAccess,
): Promise<void> {
  await post(peer, ANNOUNCE_PATH, { ...access, body: toWireJson(announcement) });
}

export async function notifyUnfit(
  peer: Pick<Peer, "peerUrls">,
  notice: UnfitNotice,
  access: PeerAccess,
): Promise<void> {
  await post(peer, UNFIT_PATH, { ...access, body: toWireJson(notice) });
}

/** Undefined if the body is invalid. */
export function parseUnfitNotice(body: string): UnfitNotice | undefined {
  return parseJson(body, noticeSchema);
}

/** Undefined if the body is invalid. */
export function parseJoinRequest(body: string): JoinRequest | undefined {
  const request = parseJson(body, requestSchema);
  // The leader marks a member ID as used by setting its name, so the name must not be empty.
  return request && { ...request, name: request.name || request.peerUrls.join(), replaces: request.replaces };
}

/** Undefined if the body is invalid. */
export function parseAnnouncement(body: string): Announcement | undefined {
  return parseJson(body, announcementSchema);
}

/** Tries the peer's URLs in order until one responds. */
async function post(
  { peerUrls }: Pick<Peer, "peerUrls">,
  path: string,
  options: Parameters<typeof requestPeer>[2],
): Promise<string | undefined> {
  for (const url of peerUrls) {
    const address = peerAddressOf(url);
    const text = address && (await requestPeer(address, path, { ...options, method: "POST" }));
    if (text !== undefined) return text;
  }
  return undefined;
}

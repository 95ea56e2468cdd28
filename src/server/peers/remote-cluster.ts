// GET /members on the peer port: a member's report about its cluster. Another member needs it before it can join.
import * as z from "zod";
import { peerAddressOf } from "../../db/adapters/peers/index.ts";
import type { LogReport, MovedReport, PeerReport } from "../../db/join/index.ts";
import type { ClusterMember, StateHash } from "../../db/replica/index.ts";
import { backupHash, type ClusterOrigin } from "../identity/index.ts";
import { type PeerAccess, requestPeer } from "./peer-request.ts";

/** The path on the peer port of every member. */
export const MEMBERS_PATH = "/members";

/** A member's report about itself and its cluster. */
export interface RemoteMember extends ClusterOrigin, LogReport {
  readonly clusterId: bigint;
  readonly members: readonly ClusterMember[];
  /** Absent if `moved` is present. */
  readonly memberId?: bigint | undefined;
  /** Whether the member is blank: it has cast no vote, and has no log entry. */
  readonly isBlank: boolean;
  /** Only a running member reports this field and those up to `corrupt`. See IdentifiedReport. */
  readonly historyId?: bigint | undefined;
  /** Hashes of its data, to compare with those of other members. */
  readonly hashes?: readonly StateHash[] | undefined;
  readonly voters?: readonly bigint[] | undefined;
  readonly isLeader?: boolean | undefined;
  readonly servesJoin?: boolean | undefined;
  readonly hasLeader?: boolean | undefined;
  /** The number of voters that the member is connected to. Release 0.8.0 compares two clusters by it. */
  readonly runningVoters?: number | undefined;
  readonly appliedIndex?: number | undefined;
  readonly tokens?: readonly string[] | undefined;
  readonly corrupt?: readonly bigint[] | undefined;
  /** Present if the member's peer URLs have changed, and it is not participating in its cluster. */
  readonly moved?: Omit<MovedReport, "type" | "clusterId" | "epoch"> | undefined;
  /** Whether the member's log has diverged. See ForkedReport. */
  readonly hasForked?: boolean | undefined;
  /** Present if the process runs with `auto`, and has no identity yet. See EmptyReport. */
  readonly seen?: readonly bigint[] | undefined;
}

export const decimalId = z
  .string()
  .regex(/^\d{1,20}$/)
  .transform(BigInt);
export const memberList = z.array(
  z.object({
    id: decimalId,
    name: z.string(),
    peerUrls: z.array(z.string()),
    clientUrls: z.array(z.string()),
    isLearner: z.boolean(),
  }),
);
const logPosition = z.object({ index: z.int(), term: z.int() }).optional();
export const logReport = { logEnd: logPosition, missingCommit: logPosition };
const mover = z.object({ id: decimalId, moveId: decimalId, from: z.array(z.string()), to: z.array(z.string()) });
const schema = z.object({
  clusterId: decimalId,
  backup: backupHash.optional(),
  restoredHistory: decimalId.optional(),
  restoreToken: z.string().optional(),
  restoredFrom: decimalId.optional(),
  historyId: decimalId.optional(),
  epoch: decimalId.optional(),
  forcedFrom: z.array(decimalId).optional(),
  relocation: z.array(mover).optional(),
  compactsUnderPressure: z.literal(true).optional(),
  compactsByDefault: z.literal(true).optional(),
  memberId: decimalId.optional(),
  isBlank: z.boolean(),
  hashes: z.array(z.object({ index: z.int(), hash: z.int() })).optional(),
  voters: z.array(decimalId).optional(),
  isLeader: z.boolean().optional(),
  servesJoin: z.boolean().optional(),
  hasLeader: z.boolean().optional(),
  ...logReport,
  appliedIndex: z.int().optional(),
  tokens: z.array(z.string()).optional(),
  moved: z
    .object({ mover, voters: z.array(decimalId), lastTerm: z.int(), lastIndex: z.int(), commitIndex: z.int() })
    .optional(),
  corrupt: z.array(decimalId).optional(),
  hasForked: z.boolean().optional(),
  seen: z.array(decimalId).optional(),
  members: memberList,
});

/** Converts a response to the report type that db/join uses. */
export function toPeerReport(remote: RemoteMember | undefined): PeerReport | undefined {
  if (remote === undefined) return undefined;
  const { clusterId, epoch, memberId, seen, moved, voters = [], isLeader = false, servesJoin = false } = remote;
  if (seen !== undefined && memberId !== undefined) return { type: "empty", id: memberId, seen };
  if (remote.hasForked && memberId !== undefined) return { type: "forked", clusterId, epoch, memberId };
  if (moved !== undefined) return { ...moved, type: "moved", clusterId, epoch };
  const { appliedIndex = 0, hasLeader = false } = remote;
  return { ...remote, type: "member", voters, isLeader, servesJoin, appliedIndex, hasLeader: hasLeader || isLeader };
}

/** Serializes a message as JSON, with bigint IDs as decimal strings. */
export function toWireJson(message: object): string {
  return JSON.stringify(message, (_, value: unknown) => (typeof value === "bigint" ? `${value}` : value));
}

/** Undefined if the text isn't JSON of that shape. */
export function parseJson<Message>(text: string, shape: z.ZodType<Message>): Message | undefined {
  try {
    return shape.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}

/** Returns the responses of the members at these peer URLs that arrive in time, in the order of the URLs. */
export type AskPeers = (peerUrls: readonly string[]) => Promise<readonly RemoteMember[]>;

export function createPeerQuery(access: PeerAccess): AskPeers {
  return async (peerUrls) => {
    const answers = await Promise.all(peerUrls.map((url) => queryPeer(url, access)));
    return answers.filter((answer) => answer !== undefined);
  };
}

/** Undefined if there is no valid response in time. */
async function queryPeer(peerUrl: string, access: PeerAccess): Promise<RemoteMember | undefined> {
  const address = peerAddressOf(peerUrl);
  const text = address && (await requestPeer(address, MEMBERS_PATH, access));
  return text === undefined ? undefined : parseJson(text, schema);
}

/** Returns the first response from any of a member's URLs. */
export function createMemberQuery(
  ask: AskPeers,
): (member: Pick<ClusterMember, "peerUrls">) => Promise<RemoteMember | undefined> {
  return async ({ peerUrls }) => {
    const answers = peerUrls.map(async (url) => (await ask([url]))[0] ?? Promise.reject(new Error("no response")));
    return await Promise.any(answers).catch(() => undefined);
  };
}

// Builds the response of GET /ui/leases: the locks, elections and leases that a user may see.
//
// Keys and holders come from the local store, so they are available without a quorum. Only the leader tracks lease
// expiry. The leases that expire next are requested from its peer port, and their remaining TTLs through the replica.

import * as z from "zod";
import { authError, type Member } from "../../db/api/index.ts";
import type { Principal } from "../../db/auth/index.ts";
import { keyInterval, type LeaseId } from "../../db/mvcc/index.ts";
import type { ReplicaView } from "../../db/replica/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { processHost } from "../process-host.ts";
import { describeLease, LEASES_LISTED_MAX, type MayRead, rankLeases, surveyLocks } from "./lease-survey.ts";
import type { LeaseOverview } from "./status.ts";

/** The path on the peer port. The response contains only lease IDs. */
export const EXPIRING_PATH = "/expiring-leases";

/** A leader that takes longer has probably lost its quorum. The response then contains only local data. */
const LEADER_MS_MAX = 2000;
const EVERY_KEY = keyInterval(Uint8Array.of(0), Uint8Array.of(0));

export interface LeaseViewParts {
  readonly member: Member;
  readonly replica: Pick<ReplicaView, "leaseExpiries">;
  /** Sends a request to the leader's peer port. Returns the parsed response, or undefined if there is none. */
  readonly askLeader: (path: string) => Promise<unknown>;
}

type Survey = Omit<LeaseOverview, "times">;

export class LeaseView {
  readonly #parts: LeaseViewParts;
  /** The surveys in progress, by user. Concurrent requests from the same user share a survey. */
  readonly #surveys = new Map<string, Promise<Survey>>();

  constructor(parts: LeaseViewParts) {
    this.#parts = parts;
  }

  /**
   * Returns the overview for a user. `extraLeaseIds` lists additional leases whose TTL to include; as with
   * LeaseTimeToLive, any user may request these. Rejects with RpcError.
   */
  async overview(principal: Principal | undefined, extraLeaseIds: readonly LeaseId[]): Promise<LeaseOverview> {
    const { member } = this.#parts;
    const isCurrent = member.leader !== 0n && (await withLeaderTimeout(member.linearize().then(() => true))) === true;
    const authVersion = authVersionOf(member.auth);
    const { store } = member.watchable;
    const surveyKey = JSON.stringify([principal, authVersion, isCurrent]);
    const shared =
      this.#surveys.get(surveyKey) ?? this.#survey(principal, isCurrent).finally(() => this.#surveys.delete(surveyKey));
    this.#surveys.set(surveyKey, shared);
    const survey = await shared;
    const listed = [
      ...survey.leases.map(({ id }) => id),
      ...survey.contests.flatMap(({ holder }) => holder?.lease ?? []),
    ];
    const times = isCurrent ? await this.#fetchTtls(new Set([...listed.flatMap(parseLeaseId), ...extraLeaseIds])) : {};
    const refusal = member.auth.refusalOf(principal, []);
    if (refusal !== undefined) throw authError(refusal);
    // The survey spans many event loop iterations, so its permission checks may be stale by now.
    if (store.phase === "replaced" || authVersionOf(member.auth) !== authVersion)
      throw new RpcError("unavailable", "the users or the store changed while the leases were being read; retry");
    return { ...survey, times };
  }

  /**
   * Returns the IDs of the next leases to expire among those that `user` may see, or null if this member is not the
   * leader.
   */
  async expiring(user: string | undefined): Promise<readonly string[] | null> {
    const { member, replica } = this.#parts;
    const expiries = replica.leaseExpiries;
    if (expiries === undefined) return null;
    const principal = user === undefined ? "cluster" : { name: user, since: member.auth.user(user)?.since ?? 0 };
    // A lease without an expiry is being revoked.
    const ranking = {
      isShown: this.#visibilityFor(principal).isShown,
      rankOf: (id: LeaseId) => expiries.expiryOf(id) ?? 0,
    };
    const { ids } = await processHost.scheduler.runTimeSliced(rankLeases(member.watchable.store, ranking));
    return ids.map((id) => id.toString(16));
  }

  async #survey(principal: Principal | undefined, isCurrent: boolean): Promise<Survey> {
    const { store } = this.#parts.member.watchable;
    const { mayRead, isShown, isRestricted } = this.#visibilityFor(principal);
    const user = isRestricted && typeof principal === "object" ? principal.name : undefined;
    const expiring = isCurrent ? await this.#expiringAtLeader(user) : undefined;
    const locks = await processHost.scheduler.runTimeSliced(surveyLocks(store, mayRead));
    const rankOf = (id: LeaseId): number => store.lease(id)?.ttlSeconds ?? 0;
    const shortest = await processHost.scheduler.runTimeSliced(rankLeases(store, { isShown, rankOf }));
    const ids = (expiring ?? shortest.ids).filter((id) => store.lease(id) !== undefined && isShown(id));
    return {
      isCurrent,
      isRestricted,
      contestCount: locks.count,
      contests: locks.listed,
      leaseCount: shortest.count,
      leases: ids.map((id) => describeLease(store, id)),
      order: expiring === undefined ? "ttl" : "expiry",
    };
  }

  /** A restricted user sees a lease if it has keys, and the user may read all of them. */
  #visibilityFor(principal: Principal | undefined) {
    const { auth, watchable } = this.#parts.member;
    const { store } = watchable;
    const isPermitted: MayRead = (what) => auth.refusalOf(principal, [{ mode: "read", ...what }]) === undefined;
    const isRestricted = !isPermitted({ keys: EVERY_KEY });
    const mayRead: MayRead = isRestricted ? isPermitted : () => true;
    const isShown = (lease: LeaseId): boolean =>
      !isRestricted || (store.leaseKeyCount(lease) > 0 && mayRead({ lease }));
    return { mayRead, isShown, isRestricted };
  }

  /** Returns undefined if the leader does not respond, or runs a release without this endpoint. */
  async #expiringAtLeader(user: string | undefined): Promise<readonly LeaseId[] | undefined> {
    const { member, askLeader } = this.#parts;
    const path = user === undefined ? EXPIRING_PATH : `${EXPIRING_PATH}?${new URLSearchParams({ user })}`;
    const answer = await (member.leader === member.memberId ? this.expiring(user) : askLeader(path));
    return expiringSchema.safeParse(answer).data?.flatMap(parseLeaseId);
  }

  async #fetchTtls(ids: ReadonlySet<LeaseId>): Promise<LeaseOverview["times"]> {
    const { leases } = this.#parts.member;
    const times = await withLeaderTimeout(Promise.all([...ids].map((id) => leases.timeToLive(id))));
    const known = (times ?? []).filter((time) => time !== undefined);
    return Object.fromEntries(known.map(({ id, ...time }) => [id.toString(16), time]));
  }
}

/** Identifies the auth state. The revision is not sufficient, because enabling authentication does not change it. */
function authVersionOf({ revision, isEnabled }: Member["auth"]): string {
  return `${revision} ${isEnabled}`;
}

const expiringSchema = z.array(z.string()).max(LEASES_LISTED_MAX);

/** Parses a hexadecimal lease ID, which may be negative. Returns an empty list if the text is invalid. */
export function parseLeaseId(text: string): readonly LeaseId[] {
  const [, sign, digits] = /^(-?)([0-9a-f]{1,16})$/.exec(text) ?? [];
  if (digits === undefined) return [];
  const id = sign === "" ? BigInt(`0x${digits}`) : -BigInt(`0x${digits}`);
  return BigInt.asIntN(64, id) === id ? [id] : [];
}

/** The result of a request to the leader, or undefined if it fails or takes too long. */
async function withLeaderTimeout<Result>(request: Promise<Result>): Promise<Result | undefined> {
  const timeout = Promise.withResolvers<undefined>();
  const timer = setTimeout(timeout.resolve, LEADER_MS_MAX, undefined);
  try {
    return await Promise.race([request, timeout.promise]);
  } catch (error) {
    if (error instanceof RpcError) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

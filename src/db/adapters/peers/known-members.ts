// Decides which members may connect to the peer port, by ID and never by address. This prevents accidents, not attacks:
// proof of identity needs TLS.
//
// Consider members 1, 2 and 3. While 3 is down, 4 joins and is elected. When 3 returns, its log doesn't contain 4, yet
// 3 must accept 4 as its leader (dissertation §4.1). So 3 asks the members that it knows for their member lists, and
// accepts the members in those lists.
//
// If 1 and 2 were replaced meanwhile, 3 has no member left to ask. It then accepts any peer with its cluster ID,
// because otherwise it could never rejoin.
import type { Clock } from "../../../base/index.ts";
import { type ClusterMember, memberIdOf } from "../../replica/index.ts";
import type { HelloRefusal } from "./hello.ts";

/** Callers retry several times per second; their ids are looked up less often. */
const LOOKUP_INTERVAL_MS = 1000;

type MemberAddress = Pick<ClusterMember, "id" | "peerUrls">;

/** A peer's report about its cluster. Members of the first release don't report their id. */
interface MemberList {
  readonly clusterId: bigint;
  readonly memberId?: bigint | undefined;
  readonly members: readonly ClusterMember[];
}

export interface KnownMembersOptions {
  readonly clock: Pick<Clock, "now">;
  readonly clusterId: () => bigint;
  /** This member. */
  readonly memberId: () => bigint;
  /** The members that this one knows, with their addresses. */
  readonly members: () => readonly MemberAddress[];
  readonly wasRemoved: (id: bigint) => boolean;
  /** Requests the member lists of these peers, and returns those that arrive in time. */
  readonly ask: (peerUrls: readonly string[]) => Promise<readonly MemberList[]>;
  /** `introduced` has changed. */
  readonly onChange: () => void;
}

export class KnownMembers {
  readonly #options: KnownMembersOptions;
  #reportedMembers: readonly ClusterMember[] = [];
  #lastLookupMs = Number.NEGATIVE_INFINITY;
  #isLookingUp = false;
  /** The last id that was looked up and is in no list. */
  #unknownId: string | undefined;

  constructor(options: KnownMembersOptions) {
    this.#options = options;
  }

  /** Members that are not in this member's log yet, but that its peers have listed. */
  get introduced(): readonly ClusterMember[] {
    const known = new Set(this.#options.members().map(({ id }) => id));
    return this.#reportedMembers.filter(({ id }) => !known.has(id) && !this.#options.wasRemoved(id));
  }

  /** Returns the reason to reject a peer with this ID, or undefined if the peer is a member. */
  refusalOf(from: string): HelloRefusal | undefined {
    if (!/^[0-9a-f]{1,16}$/.test(from)) return { refusal: "invalid member id", reason: "other" };
    const id = memberIdOf(from);
    if (this.#options.wasRemoved(id))
      return { refusal: `member ${from} was removed from the cluster`, reason: "removed" };
    if ([...this.#options.members(), ...this.introduced].some((member) => member.id === id)) return undefined;
    void this.#lookUp(from);
    return from === this.#unknownId
      ? { refusal: `the cluster has no member ${from}`, reason: "other" }
      : { refusal: `member ${from} is not known here yet`, reason: "transient" };
  }

  async #lookUp(from: string): Promise<void> {
    if (this.#isLookingUp || this.#options.clock.now() - this.#lastLookupMs < LOOKUP_INTERVAL_MS) return;
    this.#isLookingUp = true;
    const answers = await this.#options.ask(this.#options.members().flatMap(({ peerUrls }) => peerUrls));
    this.#isLookingUp = false;
    this.#lastLookupMs = this.#options.clock.now();
    const ofCluster = answers.filter(({ clusterId }) => clusterId === this.#options.clusterId());
    // A member that has just joined doesn't list even itself, so its list rules out no caller.
    const informed = ofCluster.filter(({ memberId, members }) => members.some(({ id }) => id === (memberId ?? id)));
    const hasPeerList = informed.some(({ memberId }) => memberId !== this.#options.memberId());
    const isAlone = this.#options.members().every(({ id }) => id === this.#options.memberId());
    const unconfirmedMembers =
      hasPeerList || isAlone ? [] : [...this.#reportedMembers, memberWithoutUrls(memberIdOf(from))];
    this.#reportedMembers = [
      ...new Map(
        [...unconfirmedMembers, ...ofCluster.flatMap(({ members }) => members)].map((each) => [each.id, each]),
      ).values(),
    ];
    this.#unknownId = this.#reportedMembers.some(({ id }) => id === memberIdOf(from)) ? undefined : from;
    this.#options.onChange();
  }
}

/**
 * Returns the applied `members` with their addresses. Until they include this member's own address, the members found
 * while joining are added, because a restored store has IDs but no URLs yet.
 */
export function membersWithAddresses(
  members: readonly MemberAddress[],
  { memberId, foundMembers }: { readonly memberId: bigint; readonly foundMembers: readonly MemberAddress[] },
): readonly MemberAddress[] {
  const located = members.filter(({ peerUrls }) => peerUrls.length > 0);
  const isUpToDate = located.some(({ id }) => id === memberId);
  return isUpToDate ? members : [...members, ...foundMembers, ...located];
}

/** A peer without a known address, which can be reached only over the connection that it opened. */
function memberWithoutUrls(id: bigint): ClusterMember {
  return { id, name: "", peerUrls: [], clientUrls: [], isLearner: false };
}

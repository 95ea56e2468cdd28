// The order in which pending sign-ins have their passwords checked.
//
// A thread checks about 15 passwords per second, and any client can send more. In order of arrival, 200 wrong passwords
// would keep root out for 12 s. A correct password can't be recognized before it is checked, but its attempt usually
// differs from a flood in some way. So four rules alternate:
//   1. the attempt whose client address has the fewest pending attempts,
//   2. the same for the user name,
//   3. the same for the connection,
//   4. the oldest attempt, so that none starves.
// In rules 1 to 3 the newest attempt wins a tie, so a burst doesn't delay the attempts after it.
// No rule looks at the password, or at whether the user exists: the order reveals neither.

/** The origin and the size of a sign-in. */
export interface PendingSignIn {
  readonly name: string;
  /** The client's IP address. */
  readonly address: string;
  /** The client's address and port. */
  readonly connection: string;
  readonly requestBytes: number;
}

type Trait = "address" | "name" | "connection";

const RULES: readonly (Trait | "oldest")[] = ["address", "name", "connection", "oldest"];
const PENDING_MAX = 2000;
/** A pending attempt keeps its request in memory, so only a few may be large. */
const LARGE_REQUEST_BYTES = 4096;
const LARGE_PENDING_MAX = 8;

export class SignInQueue<Attempt extends PendingSignIn> {
  /** Oldest first. */
  private readonly pending = new Set<Attempt>();
  private round = 0;

  /**
   * Queues an attempt. If the queue is then too long, it removes and returns the oldest attempt of the busiest address
   * and name.
   */
  add(attempt: Attempt): Attempt | undefined {
    this.pending.add(attempt);
    const evicted = this.chooseEviction(attempt);
    if (evicted !== undefined) this.pending.delete(evicted);
    return evicted;
  }

  /** Returns whether the attempt was still queued. */
  remove(attempt: Attempt): boolean {
    return this.pending.delete(attempt);
  }

  /** Removes and returns the attempt that the current rule selects among the eligible ones. */
  take(isEligible: (attempt: Attempt) => boolean): Attempt | undefined {
    const eligible = [...this.pending].filter(isEligible);
    const rule = RULES[this.round % RULES.length] ?? "oldest";
    const next = rule === "oldest" ? eligible[0] : smallestGroup(eligible.reverse(), rule)[0];
    if (next !== undefined) this.pending.delete(next);
    return next;
  }

  /** Moves on to the next rule. */
  nextRule(): void {
    this.round++;
  }

  private chooseEviction(added: Attempt): Attempt | undefined {
    if (isLarge(added) && [...this.pending].filter(isLarge).length > LARGE_PENDING_MAX) return added;
    if (this.pending.size <= PENDING_MAX) return undefined;
    return largestGroup(largestGroup([...this.pending], "address"), "name")[0];
  }
}

function isLarge({ requestBytes }: PendingSignIn): boolean {
  return requestBytes > LARGE_REQUEST_BYTES;
}

function smallestGroup<Attempt extends PendingSignIn>(attempts: readonly Attempt[], trait: Trait): readonly Attempt[] {
  return groupsOf(attempts, trait).sort((one, other) => one.length - other.length)[0] ?? [];
}

function largestGroup<Attempt extends PendingSignIn>(attempts: readonly Attempt[], trait: Trait): readonly Attempt[] {
  return groupsOf(attempts, trait).sort((one, other) => other.length - one.length)[0] ?? [];
}

/** Groups attempts by `trait`. The groups are ordered by their first attempt. */
function groupsOf<Attempt extends PendingSignIn>(attempts: readonly Attempt[], trait: Trait): Attempt[][] {
  return [...Map.groupBy(attempts, (attempt) => attempt[trait]).values()];
}

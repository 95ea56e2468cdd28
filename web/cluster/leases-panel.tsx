// The panel that lists locks, elections and leases, with their holders and remaining TTLs. The member's response lists
// locks and elections together, in the field `contests`.
import type { JSX } from "preact";
import type { Contender, Excerpt, ListedLease, LockOrElection } from "../../src/server/ui/status.ts";
import { type Bytes, bytesOf, textOf } from "./bytes.ts";
import { errorText } from "./error-text.ts";
import { useButtonList } from "./focus.ts";
import { formatKey, truncateBytes } from "./keys/escapes.ts";
import { Escaped, KeyName } from "./keys/value.tsx";
import { emptyListText, type Leases, secondsLeft, timeLeft } from "./leases.ts";
import { count } from "./numbers.ts";

const HOLDER_BYTES_MAX = 80;

interface LeaseViewProps {
  readonly leases: Leases;
  /** On the clock of the page. */
  readonly now: number;
  readonly select: (key: Bytes) => void;
}

type LeasesProps = Omit<LeaseViewProps, "leases"> & {
  readonly leases: Leases | undefined;
  /** Why the leases are unavailable. */
  readonly problem: string | undefined;
};

export function LeasesPanel({ leases, problem, ...rest }: LeasesProps): JSX.Element {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and may have no button
    <section class="leases" aria-label="Locks and leases" tabIndex={0}>
      {leases === undefined ? (
        <>
          <h2>Locks and leases</h2>
          <p class="quiet">{problem === undefined ? "Reading" : `Unknown: ${errorText(problem)}`}</p>
        </>
      ) : (
        <>
          {!leases.isCurrent && (
            <p>
              This member cannot reach a quorum. These lists may be out of date, and the remaining TTLs are unknown.
            </p>
          )}
          <LocksAndElections leases={leases} {...rest} />
          <LeaseList leases={leases} {...rest} />
        </>
      )}
    </section>
  );
}

function LocksAndElections({ leases, now }: LeaseViewProps): JSX.Element {
  const { contests, contestCount, isRestricted } = leases;
  return (
    <>
      <h2>
        Locks and elections <span class="quiet">{contestCount > 0 && count(contestCount)}</span>
      </h2>
      {contestCount === 0 && <p class="quiet">{emptyListText("contests", leases)}</p>}
      {contestCount > 0 && isRestricted && <p class="quiet">Showing only locks and elections that you can read.</p>}
      {contestCount > contests.length && (
        <p class="quiet">These {contests.length} have the longest queues. Search the keys for the others.</p>
      )}
      <ul class="contests">
        {contests.map((contest, index) => (
          <LockRow key={index} contest={contest} leases={leases} now={now} />
        ))}
      </ul>
    </>
  );
}

function LockRow({
  contest: { name, holder, blockedBy, waiting, waiters },
  leases,
  now,
}: Omit<LeaseViewProps, "select"> & { readonly contest: LockOrElection }): JSX.Element {
  const lease = holder?.lease ?? "";
  const granted = leases.times[lease]?.grantedSeconds;
  const seconds = secondsLeft(leases, lease, now);
  const remainingFraction = granted && seconds && Math.min(1, seconds / granted);
  return (
    <li>
      <div class="line">
        <code class="name" title={formatKey(withEllipsisIfCut(name))}>
          <KeyName bytes={withEllipsisIfCut(name)} />
        </code>
        <span class="quiet">{waiting > 0 && `${count(waiting)} waiting`}</span>
      </div>
      <div class="line">
        <span class="quiet holder">
          {holder !== undefined && <Holder {...holder} />}
          {blockedBy !== undefined && (
            <>
              blocked by the older key{" "}
              <code class="who">{formatKey(truncateBytes(blockedBy.bytes, HOLDER_BYTES_MAX))}</code>
            </>
          )}
        </span>
        <span class="quiet">{remainingFraction !== undefined && `${timeLeft(leases, lease, now)} left`}</span>
      </div>
      {remainingFraction !== undefined && (
        <div class="left" aria-hidden="true">
          <div style={{ width: `${remainingFraction * 100}%` }} />
        </div>
      )}
      {waiters.length > 0 && (
        <ol class="waiters" aria-label="Waiting, in order">
          {waiters.map((waiter) => (
            <li key={waiter.lease}>
              <code>{waiterName(waiter)}</code>
            </li>
          ))}
        </ol>
      )}
      {waiting > waiters.length && <p class="quiet">and {count(waiting - waiters.length)} more</p>}
    </li>
  );
}

/** Shows a lock holder or an election leader. A value that is empty or has a `holder` field indicates a lock. */
function Holder({ lease, value }: Contender): JSX.Element {
  const name = parseHolderName(value.bytes);
  if (name === undefined && value.bytes !== "")
    return (
      <>
        <span class="who">
          <Escaped bytes={truncateBytes(value.bytes, HOLDER_BYTES_MAX)} />
        </span>{" "}
        leads
      </>
    );
  return (
    <>
      held by {name === undefined && "lease "}
      <code class="who">{name === undefined ? lease : formatKey(truncateBytes(bytesOf(name), HOLDER_BYTES_MAX))}</code>
    </>
  );
}

/** The client's identity, a candidate's value, or else the lease. */
function waiterName({ lease, value }: Contender): string {
  const name = parseHolderName(value.bytes);
  const bytes = name === undefined ? value.bytes : bytesOf(name);
  return bytes === "" ? `lease ${lease}` : formatKey(truncateBytes(bytes, HOLDER_BYTES_MAX));
}

/** Keelson's clients store the holder's identity in a lock's value. */
function parseHolderName(value: Bytes): string | undefined {
  try {
    const { holder } = JSON.parse(textOf(value) ?? "");
    return typeof holder === "string" ? holder : undefined;
  } catch {
    return undefined;
  }
}

function LeaseList(props: LeaseViewProps): JSX.Element {
  const { leases, leaseCount, order, isRestricted } = props.leases;
  const list = useButtonList<HTMLUListElement>();
  const orderLabel = order === "expiry" ? "earliest expiry first" : "shortest TTL first";
  return (
    <>
      <h2>
        Leases <span class="quiet">{leaseCount > 0 && `${count(leaseCount)}, ${orderLabel}`}</span>
      </h2>
      {leaseCount === 0 && <p class="quiet">{emptyListText("leases", props.leases)}</p>}
      {leaseCount > 0 && isRestricted && <p class="quiet">Showing only leases whose keys you can read.</p>}
      <ul class="lease-list" {...list}>
        {leases.map((lease) => (
          <LeaseRow key={lease.id} lease={lease} {...props} />
        ))}
      </ul>
      {leaseCount > leases.length && <p class="quiet">and {count(leaseCount - leases.length)} more</p>}
    </>
  );
}

function LeaseRow({
  lease: { id, key, keys },
  leases,
  now,
  select,
}: LeaseViewProps & { readonly lease: ListedLease }): JSX.Element {
  return (
    <li class="line">
      {key === undefined || key.isCut ? (
        <span class="quiet">
          {key === undefined ? "no key" : "a long key"}, <code>{id}</code>
        </span>
      ) : (
        <button type="button" class="plain code" title={formatKey(key.bytes)} onClick={() => select(key.bytes)}>
          <KeyName bytes={key.bytes} />
        </button>
      )}
      <span class="quiet">
        {[keys > 1 && `${count(keys)} keys`, timeLeft(leases, id, now)].filter(Boolean).join(", ")}
      </span>
    </li>
  );
}

function withEllipsisIfCut({ bytes, isCut }: Excerpt): Bytes {
  return isCut ? truncateBytes(bytes, bytes.length - 1) : bytes;
}

// Checks key TTLs. It follows each key through the history, and derives the allowed expiry time from the key's writes.
//
// The cluster reads its clock at some point between a write's call and its response, so the deadline is known only
// within a window. If a put with a TTL of 2 s is called at 1.0 s and returns at 1.1 s, its key expires between 3.0 s
// and 3.1 s.
import type { ExpiringWrite, RunEvidence } from "../evidence.ts";
import { DELETION_SUFFIX } from "../users.ts";
import { secondsText } from "./calls.ts";

/** The state of a key between two changes. Both expiry bounds are Infinity if the key is permanent. */
interface KeyState {
  readonly value: string;
  readonly lease: bigint;
  readonly earliestExpiry: number;
  readonly latestExpiry: number;
}

/** One event of a key, with its cause. */
interface Change {
  readonly key: string;
  readonly revision: number;
  readonly before: KeyState | undefined;
  /** Undefined if the key was deleted or has expired. */
  readonly after: KeyState | undefined;
  /** Undefined for a put that no write explains. */
  readonly cause: ExpiringWrite | "deletion" | "expiry" | undefined;
}

/**
 * The allowed expiry delay. The leader expires keys on ticks, and a few ticks may pass while an earlier entry commits.
 */
const OVERDUE_MS_MAX = 400;
/** Cluster time is rounded to whole milliseconds. */
const ROUNDING_MS = 2;

export function wrongExpiringWrites(evidence: RunEvidence): readonly string[] {
  const byCause = Map.groupBy(changesOf(evidence), ({ cause }) => cause);
  const unexplained = (byCause.get(undefined) ?? []).map(
    ({ key, after, revision }) => `no call explains that ${key} became ${after?.value} at revision ${revision}`,
  );
  const wrong = evidence.expiringWrites.flatMap((write) => {
    const mistake = findWriteMistake(write, byCause.get(write) ?? [], evidence);
    return mistake === undefined ? [] : [`${writeText(write)} ${mistake}`];
  });
  return [...unexplained, ...wrong];
}

export function earlyExpiries(evidence: RunEvidence): readonly string[] {
  const { seenAt, clockErrorMs } = evidence;
  return changesOf(evidence).flatMap(({ key, revision, before, cause }) => {
    if (cause !== "expiry" || before === undefined) return [];
    if (before.earliestExpiry === Number.POSITIVE_INFINITY)
      return [`the permanent key ${key} expired at revision ${revision}`];
    const earlyMs = before.earliestExpiry - (seenAt.get(revision) ?? Number.POSITIVE_INFINITY);
    return earlyMs > clockErrorMs.ahead + ROUNDING_MS
      ? [`${key} expired ${secondsText(earlyMs)} before its deadline`]
      : [];
  });
}

export function lateExpiries(evidence: RunEvidence): readonly string[] {
  const changes = changesOf(evidence);
  return evidence.sightings.flatMap(({ key, modRevision, invokedAt }) => {
    const state = changes.find((change) => change.key === key && change.revision === modRevision)?.after;
    const lateMs = invokedAt - (state?.latestExpiry ?? Number.POSITIVE_INFINITY);
    if (lateMs <= OVERDUE_MS_MAX + evidence.clockErrorMs.behind) return [];
    return [`a read at ${secondsText(invokedAt)} found ${key} ${secondsText(lateMs)} after its deadline`];
  });
}

function findWriteMistake(write: ExpiringWrite, changes: readonly Change[], evidence: RunEvidence): string | undefined {
  const { outcome } = write;
  const [{ before, after, revision } = {}, duplicate] = changes;
  if (duplicate !== undefined) return `was applied at revisions ${revision} and ${duplicate.revision}`;
  if (after === undefined)
    return typeof outcome === "object" ? "was acknowledged, but isn't in the history" : undefined;
  if (outcome === "refused") return `was rejected, but applied at revision ${revision}`;
  const isPermanent = after.earliestExpiry === Number.POSITIVE_INFINITY;
  if (isPermanent !== (after.lease === 0n)) return `left its key ${isPermanent ? "with" : "without"} a lease`;
  if (write.keepsDeadline && before !== undefined && before.lease !== after.lease) return "replaced the key's lease";
  if (outcome === undefined) return undefined;
  const { value = after.value, lease = after.lease, expiresAt } = outcome;
  if (value !== after.value || lease !== after.lease)
    return `reported ${value} with lease ${lease}, but wrote ${after.value} with lease ${after.lease}`;
  if (expiresAt === undefined || (isPermanent && expiresAt === Number.POSITIVE_INFINITY)) return undefined;
  // The member measures the remaining TTL before sending the response, and never reports a negative TTL.
  const { ahead, behind } = evidence.clockErrorMs;
  const latest = Math.max(after.latestExpiry + behind + outcome.at - write.invokedAt, outcome.at);
  const fits = after.earliestExpiry - ahead - ROUNDING_MS <= expiresAt && expiresAt <= latest + ROUNDING_MS;
  if (fits && expiresAt !== Number.POSITIVE_INFINITY) return undefined;
  return `reported the deadline ${secondsText(expiresAt)} instead of about ${secondsText(after.earliestExpiry)}`;
}

function changesOf({ log, expiringWrites, seenAt }: RunEvidence): readonly Change[] {
  const writesByKey = Map.groupBy(expiringWrites, ({ key }) => key);
  const deletions = new Set(log.filter(({ key }) => key.endsWith(DELETION_SUFFIX)).map(({ revision }) => revision));
  const states = new Map<string, KeyState | undefined>();
  return log.flatMap(({ type, key, value, revision, lease = 0n }): Change[] => {
    const writes = writesByKey.get(key);
    if (writes === undefined) return [];
    const before = states.get(key);
    if (type === "delete") {
      states.delete(key);
      return [{ key, revision, before, after: undefined, cause: deletions.has(revision) ? "deletion" : "expiry" }];
    }
    const delta = Number(value) - Number(before?.value ?? 0);
    const cause = writes.find((write) => write.delta === delta) ?? writes.find((write) => write.value === value);
    const kept = cause?.keepsDeadline === true ? before : undefined;
    const after = { ...(kept ?? expiryWindow(cause, seenAt.get(revision))), value, lease };
    states.set(key, after);
    return [{ key, revision, before, after, cause }];
  });
}

function expiryWindow(
  write: ExpiringWrite | undefined,
  seenAt = Number.POSITIVE_INFINITY,
): Omit<KeyState, "value" | "lease"> {
  const { ttlSeconds = Number.POSITIVE_INFINITY, invokedAt = 0, outcome } = write ?? {};
  const ttlMs = 1000 * Math.ceil(ttlSeconds);
  const appliedBy = typeof outcome === "object" ? Math.min(outcome.at, seenAt) : seenAt;
  return { earliestExpiry: invokedAt + ttlMs, latestExpiry: appliedBy + ttlMs };
}

function writeText({ method, key, value, delta, ttlSeconds, invokedAt }: ExpiringWrite): string {
  const ttl = ttlSeconds === undefined ? "without a TTL" : `with a TTL of ${ttlSeconds} s`;
  return `the ${method} of ${key} (${value ?? `by ${delta}`}, ${ttl}, at ${secondsText(invokedAt)})`;
}

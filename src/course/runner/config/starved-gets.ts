// Predicts from a schedule how many gets will be starved, meaning that they have no acknowledged key to read.
import type { CourseAddress } from "../../protocol.ts";
import type { CourseConfig } from "./config.ts";

/** The request fields that the prediction needs. */
interface Request {
  readonly atMs: number;
  readonly client: CourseAddress;
  readonly operation: { readonly type: "get" | "put" };
}

/** The assumed time to acknowledge a put, which is generous for a healthy cluster. */
const ACKNOWLEDGEMENT_MS = 1000;

/** A kill or a partition may keep clients waiting for this long: through an election, or until the partition ends. */
const RECOVERY_MS = 5000;

/**
 * Whether even a slowly recovering replica can stay within the limit on gets without a key. Puts from shortly before an
 * event until RECOVERY_MS after it are assumed lost. A seed whose first requests leave too many clients without a key
 * would fail every replica.
 */
export function hasEnoughKeysForGets(config: CourseConfig, requests: readonly Request[]): boolean {
  const gets = requests.filter(({ operation }) => operation.type === "get").length;
  return countStarvedGets(config, requests) <= config.tests.maximumGetGenerationFailFraction * gets;
}

/** Counts the gets that are the first request of their key owner. They are starved regardless of the replica. */
export function countKeylessGets(config: CourseConfig, requests: readonly Request[]): number {
  const byOwner = Map.groupBy(requests, ({ client }) => ownerOf(config, client));
  return [...byOwner.values()].filter(([first]) => first?.operation.type === "get").length;
}

function countStarvedGets(config: CourseConfig, requests: readonly Request[]): number {
  /** The time at which each key owner's first put is acknowledged. */
  const firstAcknowledgedAt = new Map<string, number>();
  let starved = 0;
  for (const { atMs, client, operation } of requests) {
    const owner = ownerOf(config, client);
    const hasKey = (firstAcknowledgedAt.get(owner) ?? Number.POSITIVE_INFINITY) <= atMs;
    if (operation.type === "get" && hasKey) continue;
    if (operation.type === "get") starved++;
    if (!firstAcknowledgedAt.has(owner) && isFaultFree(config, atMs))
      firstAcknowledgedAt.set(owner, atMs + ACKNOWLEDGEMENT_MS);
  }
  return starved;
}

/** Returns the owner of a client's keys: the client itself, or "all" if keys are shared. */
function ownerOf({ sharedKeys }: CourseConfig, client: CourseAddress): string {
  return sharedKeys > 0 ? "all" : client;
}

function isFaultFree({ events }: CourseConfig, atMs: number): boolean {
  return !events.some((event) => event.atMs - ACKNOWLEDGEMENT_MS <= atMs && atMs <= event.atMs + RECOVERY_MS);
}

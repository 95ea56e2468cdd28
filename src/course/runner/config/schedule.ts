// A run's schedule: its requests and events. It is a function of config and seed, and doesn't depend on the replicas.
import { Prng } from "../../../base/index.ts";
import { type CourseAddress, clientIds, replicaIds } from "../../protocol.ts";
import type { ConfigEvent, CourseConfig } from "./config.ts";
import { hasEnoughKeysForGets } from "./starved-gets.ts";

/** A scheduled client request. */
export interface ScheduledRequest {
  /** The zero-based position in the schedule. */
  readonly index: number;
  readonly atMs: number;
  readonly client: CourseAddress;
  readonly operation: ScheduledOperation;
}

/** The key and value of a scheduled put. */
export interface ScheduledPut {
  readonly type: "put";
  readonly key: string;
  readonly value: string;
}

/**
 * A put is fully determined in advance. A get selects an acknowledged key at run time using `choice`, a number in [0,
 * 1). If no key has been acknowledged yet, the client sends the put `instead`. The original simulator does the same,
 * which determines how often a run generates too few gets.
 */
export type ScheduledOperation =
  ScheduledPut | { readonly type: "get"; readonly choice: number; readonly instead: ScheduledPut };

/** A config event, with a seeded replica order that is used to choose its targets or partition members. */
export interface ScheduledEvent {
  readonly event: ConfigEvent;
  readonly order: readonly CourseAddress[];
}

/** A run's schedule; both lists are sorted by time. */
export interface Schedule {
  readonly requests: readonly ScheduledRequest[];
  readonly events: readonly ScheduledEvent[];
}

/** Probability that a put overwrites a key which its client has put before. */
const OVERWRITE_PROBABILITY = 0.5;

const ALPHANUMERIC = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
const HEX = "0123456789abcdef";

/**
 * The maximum number of attempts to generate requests. Some configs have too many gets without a key for every seed, so
 * the last attempt is accepted.
 */
const ATTEMPTS_MAX = 20;

/**
 * Generates a deterministic schedule from `config` and `seed`. Regenerates the requests if too many gets would have no
 * acknowledged key to read, because no replica could pass such a run.
 */
export function makeSchedule(config: CourseConfig, seed: string): Schedule {
  let requests = generateRequests(config, seed);
  for (let attempt = 2; attempt <= ATTEMPTS_MAX && !hasEnoughKeysForGets(config, requests); attempt++) {
    requests = generateRequests(config, `${seed}/draw ${attempt}`);
  }
  return { requests, events: makeEvents(config, seed) };
}

/** A MID: 16 characters of A-Z and 0-9. */
export function randomMid(random: Prng): string {
  return randomText(random, { length: 16, alphabet: ALPHANUMERIC });
}

function generateRequests(config: CourseConfig, seed: string): ScheduledRequest[] {
  const random = new Prng(`${seed}/requests`);
  const clients = clientIds(config.replicas);
  const keys = new KeyChooser(config, seed);
  const intervalMs = config.lifetimeMs / config.requests;
  let atMs = config.startWaitMs;
  return Array.from({ length: config.requests }, (_, index) => {
    const client = random.pick(clients);
    const isGet = random.chance(config.mix);
    const choice = random.float();
    const value = randomText(random, { length: 32, alphabet: HEX });
    const operation: ScheduledOperation = isGet
      ? { type: "get", choice, instead: { type: "put", key: keys.chooseUnused(), value } }
      : { type: "put", key: keys.choose(client), value };
    const request = { index, atMs, client, operation };
    atMs += intervalMs;
    return request;
  });
}

/** Chooses the key of each put: a shared key if configured, and otherwise a new or reused key of that client. */
class KeyChooser {
  readonly #random: Prng;
  readonly #shared: readonly string[];
  readonly #ownKeys = new Map<CourseAddress, string[]>();

  constructor(config: CourseConfig, seed: string) {
    const random = new Prng(`${seed}/keys`);
    this.#random = random;
    this.#shared = Array.from({ length: config.sharedKeys }, () => randomKey(random));
  }

  /** Returns a shared key if configured, and otherwise a key that no other put uses. */
  chooseUnused(): string {
    return this.#shared.length > 0 ? this.#random.pick(this.#shared) : randomKey(this.#random);
  }

  choose(client: CourseAddress): string {
    if (this.#shared.length > 0) return this.#random.pick(this.#shared);
    const own = this.#ownKeys.get(client) ?? [];
    if (own.length > 0 && this.#random.chance(OVERWRITE_PROBABILITY)) return this.#random.pick(own);
    const key = randomKey(this.#random);
    this.#ownKeys.set(client, [...own, key]);
    return key;
  }
}

function makeEvents(config: CourseConfig, seed: string): ScheduledEvent[] {
  const replicas = replicaIds(config.replicas);
  return config.events.map((event, index) => ({
    event,
    order: new Prng(`${seed}/event/${index}`).shuffle(replicas),
  }));
}

/** Generates a key or value. The default length matches the course's simulator. */
export function randomKey(random: Prng, length = 32): string {
  return randomText(random, { length, alphabet: ALPHANUMERIC });
}

function randomText(random: Prng, { length, alphabet }: { length: number; alphabet: string }): string {
  let text = "";
  for (let at = 0; at < length; at++) text += alphabet[Math.floor(random.float() * alphabet.length)];
  return text;
}

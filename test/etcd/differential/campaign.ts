// Many sequences on one pair of servers; what differs is shrunk and written as a report with the command that repeats
// it.
import { fileURLToPath } from "node:url";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess, Product } from "../../support/cluster/member-process.ts";
import { type Difference, type Pair, runSequence } from "./compare.ts";
import { type Operation, randomSequence } from "./operations.ts";
import { asText, printed, shrink } from "./shrink.ts";
import { Side, type Tamper } from "./side.ts";
import { randomUserSequence } from "./user-operations.ts";
import { runUserSequence } from "./user-run.ts";

/** What sequences can be about. */
export const SUBJECTS = {
  keys: { random: randomSequence, run: runSequence },
  users: { random: randomUserSequence, run: runUserSequence },
} as const;

export interface CampaignOptions {
  /** The reference. */
  readonly left: Product;
  readonly right: Product;
  readonly seeds: readonly number[];
  /** "keys" unless given. */
  readonly about?: keyof typeof SUBJECTS;
  /** Members of each cluster, 1 unless given; of several, a follower is asked. */
  readonly size?: number;
  /** The longest sequence. */
  readonly length?: number;
  /** Stops after so many differences; 1 unless given. */
  readonly differencesMax?: number;
  /** How long a difference is made smaller; 40 unless given. */
  readonly shrinkSecondsMax?: number;
  /** The right server, ours, gives out JSON Web Tokens, and is called with JSON. */
  readonly gateway?: boolean;
  /** A mistake planted into what the right server says. */
  readonly tamper?: Tamper;
  readonly onProgress?: (line: string) => void;
}

export interface CampaignResult {
  /** One for each difference, shrunk. */
  readonly reports: readonly string[];
  readonly summary: string;
}

/** So many seeds, one after the other. */
export function seedsFrom(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** Starts one member of each product and compares them on the sequences of all seeds. */
export function runCampaign(options: CampaignOptions): Promise<CampaignResult> {
  return withPair(options, (pair) => compareAll(pair, options));
}

/** Starts one member of each product for as long as `use` runs. */
export async function withPair<T>(
  {
    left,
    right,
    tamper,
    size = 1,
    gateway = false,
  }: Pick<CampaignOptions, "left" | "right" | "tamper" | "size" | "gateway">,
  use: (pair: Pair) => Promise<T>,
): Promise<T> {
  await using leftCluster = await started(left, size);
  const keyFile = fileURLToPath(import.meta.url); // any bytes will do as a secret
  const jwt = ["--auth-token", `jwt,sign-method=HS256,priv-key=${keyFile},ttl=24h`];
  await using rightCluster = await started(right, size, gateway ? jwt : []);
  const pair: Pair = {
    left: new Side({ name: left, member: await askedOf(leftCluster) }),
    right: new Side({
      name: right,
      member: await askedOf(rightCluster),
      isGateway: gateway,
      ...(tamper && { tamper }),
    }),
  };
  try {
    return await use(pair);
  } finally {
    pair.left.close();
    pair.right.close();
  }
}

/** Compares a pair that has been started on the sequences of all seeds. */
export async function compareAll(pair: Pair, options: CampaignOptions): Promise<CampaignResult> {
  const { seeds, about = "keys", length = 60, differencesMax = 1, shrinkSecondsMax = 40, onProgress } = options;
  const reports: string[] = [];
  const began = performance.now();
  let [operations, answers, sequences] = [0, 0, 0];
  for (const seed of seeds) {
    const sequence = SUBJECTS[about].random(seed, { length });
    const result = await SUBJECTS[about].run(pair, sequence);
    sequences++;
    operations += sequence.length;
    answers += result.answers;
    if (sequences % 100 === 0) onProgress?.(`${sequences} sequences, ${answers} answers compared`);
    if (result.difference === undefined) continue;
    onProgress?.(`seed ${seed}: a difference; shrinking ${sequence.length} operations`);
    const start = { operations: sequence.slice(0, result.difference.at + 1), difference: result.difference };
    const found = await shrunk(pair, start, { about, shrinkSecondsMax });
    const text = report(found, { seed, options });
    reports.push(text);
    onProgress?.(text);
    if (reports.length >= differencesMax) break;
  }
  const seconds = ((performance.now() - began) / 1000).toFixed(0);
  const counts = `${sequences} sequences, ${operations} operations, ${answers} answers compared in ${seconds} s`;
  return {
    reports,
    summary: `${pair.left.name} and ${pair.right.name}: ${counts}: ${reports.length} differences`,
  };
}

interface Shrunk {
  readonly operations: readonly Operation[];
  readonly difference: Difference;
}

async function shrunk(
  pair: Pair,
  start: Shrunk,
  { about, shrinkSecondsMax }: Required<Pick<CampaignOptions, "about" | "shrinkSecondsMax">>,
): Promise<Shrunk> {
  let smallest = start;
  await shrink(start.operations, {
    secondsMax: shrinkSecondsMax,
    fails: async (candidate) => {
      const found = (await SUBJECTS[about].run(pair, candidate, { isShrinking: true })).difference;
      if (found !== undefined) smallest = { operations: candidate, difference: found };
      return found !== undefined;
    },
  });
  return smallest;
}

function report(
  { operations, difference }: Shrunk,
  { seed, options }: { readonly seed: number; readonly options: CampaignOptions },
): string {
  const { left, right, about = "keys", length = 60, size = 1, gateway = false } = options;
  const words = [
    "--left",
    left,
    "--right",
    right,
    "--about",
    about,
    "--seeds",
    seed,
    "--length",
    length,
    "--size",
    size,
    ...(gateway ? ["--gateway"] : []),
  ];
  return [
    `seed ${seed}: ${left} and ${right} differ after operation ${difference.at + 1} (${difference.what})`,
    printed(operations),
    `  ${left}: ${asText(difference.left)}`,
    `  ${right}: ${asText(difference.right)}`,
    `replay: node test/etcd/differential.ts ${words.join(" ")}`,
  ].join("\n");
}

function started(product: Product, size: number, flags: readonly string[] = []): Promise<Cluster> {
  return Cluster.start({ product, size, flags: ["--bcrypt-cost", "4", ...flags] });
}

/** A follower where there is one: what it says has come a longer way. */
async function askedOf(cluster: Cluster): Promise<MemberProcess> {
  return cluster.member(((await cluster.leader()) + 1) % cluster.members.length);
}

// Runs many random sequences against one pair of servers. Each difference is shrunk, and reported with a replay
// command.
import { fileURLToPath } from "node:url";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess, Product } from "../../support/cluster/member-process.ts";
import { type Difference, type Pair, runSequence } from "./compare.ts";
import { type Operation, randomSequence } from "./operations.ts";
import { asText, printed, shrink } from "./shrink.ts";
import { Side, type Tamper } from "./side.ts";
import { randomUserSequence } from "./user-operations.ts";
import { runUserSequence } from "./user-run.ts";

/** The generator and the runner for each kind of sequence. */
export const SUBJECTS = {
  keys: { random: randomSequence, run: runSequence },
  users: { random: randomUserSequence, run: runUserSequence },
} as const;

export interface CampaignOptions {
  /** The reference implementation. */
  readonly left: Product;
  readonly right: Product;
  readonly seeds: readonly number[];
  /** The kind of sequence. Defaults to "keys". */
  readonly about?: keyof typeof SUBJECTS;
  /** The number of members per cluster. Defaults to 1. In larger clusters, requests go to a follower. */
  readonly size?: number;
  /** The maximum number of operations in a sequence. */
  readonly length?: number;
  /** Stop after this many differences. Defaults to 1. */
  readonly differencesMax?: number;
  /** The time limit for shrinking one difference. Defaults to 40. */
  readonly shrinkSecondsMax?: number;
  /** If true, the right-hand server (Keelson) issues JWTs and is called through the JSON gateway. */
  readonly gateway?: boolean;
  /** Injects a bug into the responses of the right-hand server. */
  readonly tamper?: Tamper;
  readonly onProgress?: (line: string) => void;
}

export interface CampaignResult {
  /** One report per difference, with the shrunk sequence. */
  readonly reports: readonly string[];
  readonly summary: string;
}

/** Returns `count` consecutive seeds, starting at `first`. */
export function seedsFrom(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** Starts a cluster of each product and compares them on the sequences of all seeds. */
export function runCampaign(options: CampaignOptions): Promise<CampaignResult> {
  return withPair(options, (pair) => compareAll(pair, options));
}

/** Starts a cluster of each product, calls `use`, and then stops both clusters. */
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
    left: new Side({ name: left, member: await targetMember(leftCluster) }),
    right: new Side({
      name: right,
      member: await targetMember(rightCluster),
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

/** Compares two running servers on the sequences of all seeds. */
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
    onProgress?.(`seed ${seed}: found a difference; shrinking ${sequence.length} operations`);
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

/** Returns the member to send requests to. Prefers a follower, which also exercises request forwarding. */
async function targetMember(cluster: Cluster): Promise<MemberProcess> {
  return cluster.member(((await cluster.leader()) + 1) % cluster.members.length);
}

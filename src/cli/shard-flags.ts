// The flags that make `keelson simulate` or `keelson course` run one shard.
import { InvalidArgumentError, Option } from "commander";
import { formatShard, SHARDS_MAX, type Shard } from "../lab/shards/index.ts";
import { ConfigError } from "./flags.ts";

/** The raw flag values. The shard index is zero-based if `shardBase` is "0". */
export interface ShardFlags {
  readonly shard?: Shard;
  readonly shardBase?: "0" | "1";
}

/** Creates the --shard option. `work` names the units that are divided, such as "seeds". */
export function shardOption(work: string): Option {
  const description = `split the ${work} into N shards and run shard I; combine the reports with keelson merge`;
  return new Option("--shard <I/N>", description).argParser(parseShard);
}

/** Creates the --shard-base option, for containers that have no shell to add 1 to a zero-based index. */
export function shardBaseOption(): Option {
  return new Option("--shard-base <I>", "number of the first shard: 1, or 0 for a Kubernetes Indexed Job").choices([
    "0",
    "1",
  ]);
}

/** The shard that the flags select, counted from 1. */
export function shardOf({ shard, shardBase }: ShardFlags): Shard | undefined {
  if (shard === undefined) {
    if (shardBase !== undefined) throw new ConfigError("--shard-base needs --shard");
    return undefined;
  }
  const base = Number(shardBase ?? 1);
  const index = shard.index - base + 1;
  if (index >= 1 && index <= shard.count) return { index, count: shard.count };
  const advice = shard.index === 0 ? "; to count from 0, add --shard-base 0" : "";
  throw new ConfigError(`--shard ${formatShard(shard)}: I must be from ${base} to ${shard.count - 1 + base}${advice}`);
}

function parseShard(text: string): Shard {
  const [, index, count] = /^(\d{1,9})\/(\d{1,9})$/.exec(text)?.map(Number) ?? [];
  if (index === undefined || count === undefined || count < 1 || count > SHARDS_MAX)
    throw new InvalidArgumentError(`Allowed: I/N, such as 2/4, with N from 1 to ${SHARDS_MAX}.`);
  return { index, count };
}

// `keelson get`: reads keys.
import type { Command } from "commander";
import { range, rangeChunks } from "../../../client/kv/index.ts";
import type { RangeResponse } from "../../../protocol/etcd/proto/index.ts";
import { ConfigError } from "../../flags.ts";
import { type GetFlags, getSyntax, rangeRequestOf } from "../kv-requests.ts";
import { rangeRendering } from "../output/kv-renderings.ts";
import { CommandFailure, type DatabaseFlags, inSession, type Session, withDatabaseFlags } from "../session.ts";

const HELP = `
Examples:
  keelson get greeting                     one key and its value
  keelson get greeting --print-value-only  the value only
  keelson get users/ --prefix --keys-only  keys with the prefix users/
  keelson get "" --prefix --count-only     number of keys
  keelson get a c --rev 42                 the range [a, c) at revision 42

If the key does not exist, the command prints nothing and exits with status 0.`;

/** Node's timers fire immediately if their delay is longer. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export function getCommand(): Command {
  return withDatabaseFlags(getSyntax())
    .description("Reads a key or a range of keys. Prints each key and its value on separate lines.")
    .option("--stream", "receive a large range in chunks; cannot be combined with sorting or revision filters")
    .addHelpText("after", HELP)
    .action(
      async (
        key: string,
        rangeEnd: string | undefined,
        flags: GetFlags & DatabaseFlags & { readonly stream?: boolean },
      ) => {
        if (flags.printValueOnly === true && flags.writeOut !== "simple") {
          throw new ConfigError("--print-value-only is for --write-out=simple only");
        }
        const request = rangeRequestOf(Buffer.from(key), optionalBytes(rangeEnd), flags);
        await inSession(flags, async (session) => {
          const { connection, read, print } = session;
          const response = await (flags.stream === true
            ? streamedRange(session, request)
            : range(connection, request, read));
          const { printValueOnly: valuesOnly = false, countOnly = false } = flags;
          print(rangeRendering(response, { valuesOnly, countOnly }));
        });
      },
    );
}

/**
 * Streams the range and merges the chunks, so that the output is the same as without --stream, and a failure prints no
 * keys.
 */
async function streamedRange(
  { connection, flags }: Session,
  request: ReturnType<typeof rangeRequestOf>,
): Promise<RangeResponse> {
  const signal = AbortSignal.timeout(Math.min(Math.ceil(flags.commandTimeout), TIMER_MS_MAX));
  try {
    const chunks: RangeResponse[] = [];
    for await (const chunk of rangeChunks(connection, request, signal)) chunks.push(chunk);
    const last = chunks.at(-1);
    if (last?.header === undefined) throw new CommandFailure("the stream ended before its last chunk");
    return { ...last, kvs: chunks.flatMap(({ kvs }) => kvs) };
  } catch (error) {
    if (!signal.aborted) throw error;
    const causes = "a large range needs a longer --command-timeout, or the member is not responding";
    throw new CommandFailure(`context deadline exceeded; ${causes}`);
  }
}

function optionalBytes(text: string | undefined): Uint8Array | undefined {
  return text === undefined ? undefined : Buffer.from(text);
}

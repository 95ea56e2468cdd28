// `keelson get`: reads keys.
import type { Command } from "commander";
import { range } from "../../../client/kv/index.ts";
import { ConfigError } from "../../flags.ts";
import { type GetFlags, getWords, rangeRequestOf } from "../kv-requests.ts";
import { rangeRendering } from "../output/kv-renderings.ts";
import { type DatabaseFlags, inSession, withDatabaseFlags } from "../session.ts";

const HELP = `
Examples:
  keelson get greeting                     one key and its value
  keelson get greeting --print-value-only  the value only
  keelson get users/ --prefix --keys-only  keys with the prefix users/
  keelson get "" --prefix --count-only     number of keys
  keelson get a c --rev 42                 keys from a up to c, at revision 42

A key that does not exist prints nothing; the exit status is still 0.`;

export function getCommand(): Command {
  return withDatabaseFlags(getWords())
    .description("Reads a key or a range of keys. Prints each key and its value on separate lines.")
    .addHelpText("after", HELP)
    .action(async (key: string, rangeEnd: string | undefined, flags: GetFlags & DatabaseFlags) => {
      if (flags.printValueOnly === true && flags.writeOut !== "simple") {
        throw new ConfigError("--print-value-only is for --write-out=simple only");
      }
      const request = rangeRequestOf(Buffer.from(key), bytesOrNone(rangeEnd), flags);
      await inSession(flags, async ({ connection, read, print }) => {
        const response = await range(connection, request, read);
        const { printValueOnly: valuesOnly = false, countOnly = false } = flags;
        print(rangeRendering(response, { valuesOnly, countOnly }));
      });
    });
}

function bytesOrNone(text: string | undefined): Uint8Array | undefined {
  return text === undefined ? undefined : Buffer.from(text);
}

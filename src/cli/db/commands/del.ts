// `keelson del`: deletes keys.
import type { Command } from "commander";
import { deleteRange } from "../../../client/kv/index.ts";
import { type DeleteFlags, deleteRequestOf, deleteSyntax } from "../kv-requests.ts";
import { deleteRendering } from "../output/kv-renderings.ts";
import { type DatabaseFlags, inSession, withDatabaseFlags } from "../session.ts";

const HELP = `
Examples:
  keelson del greeting
  keelson del users/ --prefix              keys with the prefix users/
  keelson del "" --from-key                all keys
  keelson del a c --prev-kv                deletes and prints the range [a, c)`;

export function delCommand(): Command {
  return withDatabaseFlags(deleteSyntax())
    .description("Deletes a key or a range of keys. Prints the number of deleted keys.")
    .addHelpText("after", HELP)
    .action(async (key: string, rangeEnd: string | undefined, flags: DeleteFlags & DatabaseFlags) => {
      const end = rangeEnd === undefined ? undefined : Buffer.from(rangeEnd);
      const request = deleteRequestOf(Buffer.from(key), end, flags);
      await inSession(flags, async ({ connection, write, print }) => {
        print(deleteRendering(await deleteRange(connection, request, write)));
      });
    });
}

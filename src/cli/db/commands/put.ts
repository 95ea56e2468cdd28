// `keelson put`: writes a key.
import type { Command } from "commander";
import { putExpiring } from "../../../client/internal/index.ts";
import { put } from "../../../client/kv/index.ts";
import { readStandardInput } from "../../../platform/input/index.ts";
import { writeStderr } from "../../../platform/terminal/index.ts";
import { ConfigError } from "../../flags.ts";
import { type PutFlags, putRequestOf, putSyntax } from "../kv-requests.ts";
import { putRendering } from "../output/kv-renderings.ts";
import { type DatabaseFlags, inSession, withDatabaseFlags } from "../session.ts";

const HELP = `
Examples:
  keelson put greeting hello
  keelson put photo < photo.jpg            reads the value from standard input
  keelson put greeting -- -hello-          a value that starts with -
  keelson put session x --ttl 60           deleted after 60 seconds
  keelson put session x --lease 6a1f2b     deleted when the lease expires
  keelson put greeting --ignore-value      a new version with the same value`;

export function putCommand(): Command {
  return withDatabaseFlags(putSyntax())
    .description("Creates or updates a key.")
    .addHelpText("after", HELP)
    .action(async (key: string, value: string | undefined, flags: PutFlags & DatabaseFlags) => {
      if (flags.ignoreValue === true && value !== undefined)
        throw new ConfigError("--ignore-value cannot be used with a value");
      const bytes = await readValue(value, flags);
      const { ttl: ttlSeconds, prevKv, ignoreValue } = flags;
      await inSession(flags, async ({ connection, write, print }) => {
        const result =
          ttlSeconds === undefined
            ? await put(connection, putRequestOf(Buffer.from(key), bytes, flags), write)
            : await putExpiring(connection, { key, value: bytes, ttlSeconds }, { prevKv, ignoreValue });
        print(putRendering(result));
      });
    });
}

async function readValue(value: string | undefined, { ignoreValue }: PutFlags): Promise<Uint8Array> {
  if (ignoreValue === true) return new Uint8Array(0);
  if (value !== undefined && value !== "-") return Buffer.from(value);
  // Without a notice, `put key=value` would seem to hang.
  if (process.stdin.isTTY === true) writeStderr("keelson: no value given; type it and press Ctrl-D\n");
  const input = await readStandardInput();
  // The command before the pipe may have failed, or the value may be an unset variable without quotes.
  if (input.length === 0)
    throw new ConfigError('standard input is empty; to write an empty value, pass it as an argument: put KEY ""');
  return input;
}

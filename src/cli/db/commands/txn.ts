// `keelson txn`: a transaction, from standard input.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Command } from "commander";
import { kindOf } from "../../../client/index.ts";
import { textLines } from "../../../platform/input/index.ts";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { KV, type TxnRequestSchema } from "../../../protocol/etcd/proto/index.ts";
import { txnRendering } from "../output/kv-renderings.ts";
import { type DatabaseFlags, inSession, withDatabaseFlags } from "../session.ts";
import { PROMPTS, TxnReader } from "../txn-grammar.ts";

const HELP = `
Standard input has three parts, each terminated by an empty line:
  value("greeting") = "hello"       comparisons of create, mod, version, value or
  version("counter") > "0"          lease, with =, !=, < or >

  put greeting "good bye"           requests if all comparisons succeed: get, put
  get counter                       and del, with the flags of these commands

  put greeting hello                requests otherwise

For a key that does not exist, numbers compare as 0 and the value as empty.
Quote words that contain spaces or escapes (\\n, \\x00) with double quotes.`;

export function txnCommand(): Command {
  return withDatabaseFlags(new Command("txn"))
    .description("Runs a transaction: compares keys, then executes one of two lists of requests, atomically.")
    .option("-i, --interactive", "prompt for each part")
    .addHelpText("after", HELP)
    .action(async (flags: DatabaseFlags & { readonly interactive?: boolean }) => {
      const request = await readTransaction({ prompts: flags.interactive === true });
      await inSession(flags, async ({ connection, read, write, print }) => {
        const call = kindOf(request) === "read" ? read : write;
        print(txnRendering(await connection.unary(KV.method.txn, request, call)));
      });
    });
}

async function readTransaction({
  prompts,
}: {
  readonly prompts: boolean;
}): Promise<MessageInitShape<typeof TxnRequestSchema>> {
  const reader = new TxnReader();
  const prompt = (): void => {
    if (prompts) writeStdout(`${PROMPTS[reader.partsRead]}\n`);
  };
  prompt();
  for await (const line of textLines(process.stdin)) {
    const before = reader.partsRead;
    if (reader.take(line)) break;
    if (reader.partsRead !== before) prompt();
  }
  return reader.request();
}

// Compares the grammar of `keelson txn` with etcdctl's on generated input. A fake server records etcdctl's requests.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { create, fromBinary, type JsonValue, toJson } from "@bufbuild/protobuf";
import { Prng } from "../../src/base/index.ts";
import { TxnReader } from "../../src/cli/db/txn-grammar.ts";
import { ConfigError } from "../../src/cli/flags.ts";
import { TxnRequestSchema } from "../../src/protocol/etcd/proto/index.ts";
import { KEELSON } from "../support/repository.ts";
import { RunningProgram, runKeelson, runProgram } from "../support/run-program.ts";
import { chosenSeeds } from "../support/seed-range.ts";
import { skipWithout } from "../support/system-programs.ts";

const GRPC_PREFIX_BYTES = 5;
const received: JsonValue[] = [];
const server = createServer(async (request, response) => {
  const message = (await buffer(request)).subarray(GRPC_PREFIX_BYTES);
  if (request.url.endsWith("/Txn")) received.push(toJson(TxnRequestSchema, fromBinary(TxnRequestSchema, message)));
  response.addTrailers({ "grpc-status": "0" });
  response.writeHead(200, { "content-type": "application/grpc" }).end(Buffer.alloc(GRPC_PREFIX_BYTES));
});
before(() => once(server.listen(0, "127.0.0.1"), "listening"));
after(() => server.close());

function txnWords(): readonly string[] {
  const { port } = server.address() as AddressInfo;
  return ["txn", `--endpoints=127.0.0.1:${port}`, "--dial-timeout=60s", "--command-timeout=60s"];
}

// There are no single quotes: etcdctl cuts such a word to a length that depends on the number of words.
const LETTERS = [..."abz/=(){}#é日😀\u00a0\u3000\u2028\u0085\ufeff\v"];
const ESCAPES = [" ", "\t", ...String.raw`\n \t \a \\ \" \x00 \xff \101 \u00e9 \U0001f600`.split(" ")];
const TYPOS = ["", " ", '"', '"', "\\", "`", "“", ...String.raw`\d \x4 \400 \u12 \U00110000`.split(" ")];
const FLAGS = {
  get: ["--prefix", "--from-key", "--limit=2", "--rev 7", "--keys-only", "--order=DESCEND", "--consistency=s"],
  put: ["--prev-kv", "--lease=1f", "--ignore-lease"],
  del: ["--prefix", "--from-key", "--prev-kv"],
};

/** Generates a one-line transaction. With `hasTypo`, one of its keys or values has a typing mistake. */
function generateInput(prng: Prng, { hasTypo }: { readonly hasTypo: boolean }): string {
  const text = (parts: readonly string[]) =>
    Array.from({ length: prng.integer({ from: 0, to: 4 }) }, () => prng.pick(parts)).join("");
  const quoted = () => `"${text([...LETTERS, ...ESCAPES])}"`;
  const word = () => (prng.chance(0.6) ? quoted() : `k${text(LETTERS)}`);
  const typed = (right: string) => {
    const characters = [...right];
    const at = prng.integer({ from: 0, to: characters.length });
    return hasTypo ? characters.toSpliced(at, prng.pick([0, 1]), prng.pick(TYPOS)).join("") : right;
  };
  const name = prng.pick(["get", "put", "del", "del", "compare"] as const);
  if (name === "compare") {
    const target = prng.pick(["value", "val", "version", "ver", "create", "c", "mod", "m"]);
    const operand = target.startsWith("val") ? quoted() : `"${prng.pick(["0", "-1", "+2", "010", "4294967296"])}"`;
    return `${target}(${typed(quoted())}) ${prng.pick(["=", "!=", "<", ">"])} ${operand}\n\n\n\n`;
  }
  const flags = prng.chance(0.4) ? [prng.pick(FLAGS[name])] : [];
  const hasSecond = name === "put" || (flags.length === 0 && prng.chance(0.3));
  const line = [name, typed(word()), ...(hasSecond ? [word()] : []), ...flags].join(prng.pick([" ", "  ", "\t"]));
  return prng.pick([`\n${line}\n\n\n`, `\r\n \r\n ${line} \r\n\r\n`]);
}

/** Returns undefined if the input is rejected. */
function ourRequest(input: string): JsonValue | undefined {
  const reader = new TxnReader();
  try {
    for (const line of input.split("\n")) reader.addLine(line);
    return toJson(TxnRequestSchema, create(TxnRequestSchema, reader.request()));
  } catch (error) {
    if (error instanceof ConfigError) return undefined;
    throw error;
  }
}

test("txn parses a line as etcdctl does, and rejects only lines with a typo", {
  skip: skipWithout("etcdctl"),
}, async () => {
  for (const seed of chosenSeeds(300)) {
    const prng = new Prng(seed);
    const hasTypo = prng.chance(0.7);
    const input = generateInput(prng, { hasTypo });
    const ours = ourRequest(input);
    // Comments, and spaces before the parenthesis of a comparison, are Keelson extensions.
    if (hasTypo && (ours === undefined || /[ \t]#|" \)/.test(input))) continue;
    const { stderr } = await runProgram("etcdctl", txnWords(), { input, env: { ETCDCTL_API: "3" } });
    const found = JSON.stringify({ input, ours, theirs: received, stderr });
    assert.deepEqual(received.splice(0), [ours], `${found}\nKEELSON_SEED=${seed} node --test ${import.meta.filename}`);
  }
});

test("txn sends nothing if a request follows the last part, or the input ends in a partial character", async () => {
  for (const input of ["\nput a 1\n\n\nput a 2\n", Buffer.from("\n\ndel café", "latin1")]) {
    const { status, stderr } = await runKeelson(txnWords(), { input });
    assert.deepEqual([status, received], [2, []], stderr);
  }
});

test("a complete transaction runs although its pipe stays open", async () => {
  await using program = new RunningProgram(KEELSON, txnWords());
  program.write("\nput a 1\n\n\n");
  assert.equal(await program.ended(), 0, program.stderr);
  assert.match(program.stderr, /standard input is still open/);
  assert.equal(received.splice(0).length, 1);
});

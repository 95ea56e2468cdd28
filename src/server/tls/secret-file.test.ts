import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterSecret } from "../../db/adapters/index.ts";
import { parseSecretFile } from "./secret-file.ts";

const [SECRET, NEXT] = ["0123456789abcdef".repeat(2), "fedcba9876543210".repeat(2)];
const STATEMENT = { role: "caller", parts: [Buffer.from("random")] } as const;

const read = (bytes: Buffer): ClusterSecret =>
  parseSecretFile(new Map([["secret", bytes]]), { peerSecretFile: "secret", allowsInsecurePeers: false }) ??
  assert.fail();

const accepts = (called: ClusterSecret, caller: ClusterSecret): boolean =>
  called.accepts(caller.prove(STATEMENT), STATEMENT);

/** Encodes the lines with every combination of byte order mark and line ending. */
function filesOf(...lines: readonly string[]): readonly Buffer[] {
  const bodies = ["\n", "\r\n"].flatMap((ending) => [lines.join(ending), lines.join(ending) + ending]);
  const texts = bodies.flatMap((body) => [body, `\ufeff${body}`]);
  return texts.map((text) => Buffer.from(text));
}

test("members with the same peer secret authenticate each other, however their files were saved", () => {
  const members = [...filesOf(SECRET), ...filesOf(SECRET, NEXT)].map(read);
  for (const called of members) for (const caller of members) assert.ok(accepts(called, caller));
  for (const stranger of filesOf(NEXT).map(read)) {
    for (const called of filesOf(SECRET).map(read)) assert.ok(!accepts(called, stranger));
    for (const replacing of filesOf(SECRET, NEXT).map(read)) assert.ok(accepts(replacing, stranger));
  }
});

test("a missing or short peer secret is rejected", () => {
  for (const text of ["", "\n", "short\n", `${SECRET}\nshort\n`])
    assert.throws(() => read(Buffer.from(text)), /secret must have a secret of at least 32 characters/);
});

test("a peer secret file that is not UTF-8 is rejected", () => {
  assert.throws(() => read(Buffer.from(`\ufeff${SECRET}\r\n`, "utf16le")), /secret: not UTF-8 text; .*iconv/);
});

const COMMENT = "# This file is managed by Ansible. Do not edit.";

test("a comment line authenticates a member only if the secret file has no other line", () => {
  for (const lines of [
    [COMMENT, SECRET],
    [SECRET, `  ${COMMENT}`],
    ["# short", COMMENT, SECRET],
  ]) {
    for (const [at, called] of filesOf(...lines)
      .map(read)
      .entries()) {
      const savedAlike = (...others: string[]) => read(filesOf(...others)[at] ?? assert.fail());
      assert.ok(!accepts(called, new ClusterSecret([COMMENT], { isRequired: true })));
      assert.ok(!accepts(called, savedAlike(COMMENT, NEXT)));
      assert.ok(accepts(called, savedAlike(SECRET)) && accepts(savedAlike(SECRET), called));
    }
  }
  for (const alone of filesOf(`#${SECRET}`).map(read)) assert.ok(accepts(alone, alone));
});

test("errors and warnings about the peer secret file include the line number", () => {
  const warningsOf = (text: string): string => {
    const warnings: string[] = [];
    parseSecretFile(new Map([["s", Buffer.from(text)]]), { peerSecretFile: "s", allowsInsecurePeers: false }, (line) =>
      warnings.push(line),
    );
    return warnings.join();
  };
  assert.throws(() => warningsOf(`# ours\n${SECRET}\n\nwrapped==`), /line 4 has only 9$/);
  assert.throws(() => warningsOf("\n# to do"), /line 2 is only a comment$/);
  assert.throws(() => warningsOf(`${COMMENT}\r${SECRET}\r`), /line 1 is only a comment; .* not with CR alone$/);
  assert.equal(warningsOf(`${SECRET}\n${COMMENT}`), "");
  assert.throws(() => warningsOf(`${COMMENT}\n\n`), /line 1 is only a comment$/);
  assert.throws(() => warningsOf(["#".repeat(40), COMMENT].join("\n")), /line 1 is only a comment$/);
  assert.match(warningsOf(`#${SECRET}`), /line 1: .* is used as a secret/);
  assert.match(warningsOf(`; ${COMMENT}\n${SECRET}`), /line 1: .* is used as a secret/);
  assert.equal(warningsOf(`# ours\n${SECRET}\n${NEXT}`), "");
});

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
  called.verifyProof(caller.prove(STATEMENT), STATEMENT);

/** Encodes the lines with every combination of encoding, byte order mark and line ending. */
function tlsFilesOf(...lines: readonly string[]): readonly Buffer[] {
  const bodies = ["\n", "\r\n"].flatMap((ending) => [lines.join(ending), lines.join(ending) + ending]);
  const texts = bodies.flatMap((body) => [body, `\ufeff${body}`]);
  return texts.flatMap((text) => [
    Buffer.from(text),
    Buffer.from(text, "utf16le"),
    Buffer.from(text, "utf16le").swap16(),
  ]);
}

/** The secret of a member of Keelson 0.1; undefined if it refuses the file. */
function readAsBefore(bytes: Buffer): ClusterSecret | undefined {
  const lines = bytes.toString().split("\n");
  const [first = "", ...others] = lines.map((line) => line.trim()).filter((line) => line !== "");
  if ([first, ...others].some(({ length }) => length < 32)) return undefined;
  return new ClusterSecret([first, ...others], { isRequired: true });
}

test("members with the same peer secret authenticate each other, regardless of file encoding", () => {
  const members = [...tlsFilesOf(SECRET), ...tlsFilesOf(SECRET, NEXT)].map(read);
  for (const called of members) for (const caller of members) assert.ok(accepts(called, caller));
  for (const stranger of tlsFilesOf(NEXT).map(read)) {
    for (const called of tlsFilesOf(SECRET).map(read)) assert.ok(!accepts(called, stranger));
    for (const replacing of tlsFilesOf(SECRET, NEXT).map(read)) assert.ok(accepts(replacing, stranger));
  }
});

test("a member and a Keelson 0.1 member with the same secret file authenticate each other", () => {
  const notText = Buffer.from(Array.from({ length: 64 }, (_, at) => 60 + 3 * at));
  const files = [...tlsFilesOf(SECRET), ...tlsFilesOf(SECRET, NEXT), ...tlsFilesOf(SECRET.slice(12)), notText];
  const pairs = files.flatMap((file) => {
    const before = readAsBefore(file);
    return before === undefined ? [] : [{ before, now: read(file), isUtf16: file.includes(0) }];
  });
  assert.ok(pairs.some(({ isUtf16 }) => isUtf16));
  for (const { before, now } of pairs) assert.ok(accepts(before, now) && accepts(now, before));
});

test("a missing or short peer secret is rejected", () => {
  for (const text of ["", "\n", "short\n", `${SECRET}\nshort\n`])
    assert.throws(() => read(Buffer.from(text)), /secret must have a secret of at least 32 characters/);
});

const COMMENT = "# This file is managed by Ansible. Do not edit.";

const acceptsMember = (called: ClusterSecret, caller: ClusterSecret): boolean =>
  called.isProvenByMember(caller.proveAsMember(STATEMENT), STATEMENT);

test("a comment line authenticates a joining member only if the secret file has no other line", () => {
  for (const lines of [
    [COMMENT, SECRET],
    [SECRET, `  ${COMMENT}`],
    ["# short", COMMENT, SECRET],
  ]) {
    for (const [at, called] of tlsFilesOf(...lines)
      .map(read)
      .entries()) {
      const savedAlike = (...others: string[]) => read(tlsFilesOf(...others)[at] ?? assert.fail());
      for (const proof of savedAlike(COMMENT, NEXT).proveAsMember(STATEMENT))
        assert.ok(!called.verifyProof(proof, STATEMENT));
      assert.ok(!accepts(called, savedAlike(COMMENT)));
      assert.ok(accepts(called, savedAlike(SECRET)) && acceptsMember(savedAlike(SECRET), called));
    }
  }
  for (const alone of tlsFilesOf(`#${SECRET}`).map(read)) assert.ok(accepts(alone, alone));
});

test("members whose secret files share only a comment line still authenticate during an upgrade", () => {
  for (const [at, file] of tlsFilesOf(COMMENT, SECRET).entries()) {
    const [before, now] = [readAsBefore(file), read(tlsFilesOf(COMMENT, NEXT)[at] ?? assert.fail())];
    assert.ok(acceptsMember(now, read(file)));
    if (before !== undefined)
      assert.ok(acceptsMember(now, before) && before.verifyProof(now.proveAsMember(STATEMENT)[0], STATEMENT));
  }
  // No release started with a short comment, so no member can depend on this file's comments.
  assert.ok(!acceptsMember(read(Buffer.from(`#\n${COMMENT}\n${SECRET}`)), read(Buffer.from(COMMENT))));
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
  assert.match(warningsOf(`${SECRET}\n${COMMENT}`), /line 2: a # comment cannot be used to join/);
  assert.match(warningsOf(COMMENT), /line 1: .* is used as a secret/);
  assert.match(warningsOf(`; ${COMMENT}\n${SECRET}`), /line 1: .* is used as a secret/);
  assert.equal(warningsOf(`# ours\n${SECRET}\n${NEXT}`), "");
});

// The programs in README.md and docs/client.md run as they stand there, and print what their comments say.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { createAuthority, issueCertificate, writeCredentials } from "../../src/server/certificates/index.ts";
import { Cable } from "../support/cable.ts";
import { serveMember } from "../support/memory-host.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const folder = temporaryDirectory();

const pages = ["README.md", "docs/client.md"].map((page) => readFileSync(path.join(ROOT, page), "utf8"));
const programs = pages
  .join("\n")
  .split(/^##? /m)
  .flatMap((section) => {
    const heading = section.slice(0, section.indexOf("\n"));
    return [...section.matchAll(/```ts\n(.*?)```/gs)].map(([, text = ""]) => ({ heading, text }));
  })
  .filter(({ text }) => !text.includes('"keelson/testing"')); // test/testing/examples.test.ts runs that one

// The files that `keelson cert` writes.
const authority = await createAuthority();
const member = await issueCertificate(authority, { name: "m1", hosts: ["127.0.0.1"] });
for (const [name, credentials] of [
  ["ca", authority],
  ["alice", await issueCertificate(authority, { name: "alice" })],
] as const) {
  const base = path.join(folder, "certs", name);
  writeCredentials(credentials, { certFile: `${base}.crt`, keyFile: `${base}.key` });
}

test("there are programs to run", () => assert.ok(programs.length >= 5));

for (const { heading, text } of programs) {
  test(`the program of "${heading}" runs, and prints what the page says`, async () => {
    await using served = await serveMember();
    await using secure = await Cable.to(served.address, { ...member, ca: authority.cert, requestCert: true });
    const file = path.join(folder, "program.ts");
    const here = text
      .replace('"keelson"', JSON.stringify(path.join(ROOT, "src", "index.ts")))
      .replaceAll("https://127.0.0.1:2379", `https://${secure.endpoint}`)
      .replaceAll("127.0.0.1:2379", served.address);
    writeFileSync(file, here);
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [file], { cwd: folder });
    assert.doesNotMatch(stderr, /Error/);
    const expected = [...text.matchAll(/console\.log\(.*; \/\/ (.*\n)/g)].map(([, line]) => line);
    assert.equal(stdout, expected.join(""));
  });
}

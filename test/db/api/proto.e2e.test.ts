// Checks that the committed protobuf code matches the code generated from the .proto files.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const root = path.join(import.meta.dirname, "../../..");

test("the generated protobuf code is up to date with `npm run proto`", () => {
  const folder = temporaryDirectory();
  const template = path.join(folder, "buf.gen.yaml");
  const out = path.join(folder, "out");
  const text = readFileSync(path.join(root, "proto", "buf.gen.yaml"), "utf8");
  writeFileSync(template, text.replace("out: src/protocol/etcd/proto", `out: ${out}`));
  const binaries = path.join(root, "node_modules", ".bin");
  const env = { ...process.env, PATH: `${binaries}${path.delimiter}${process.env["PATH"] ?? ""}` };
  execFileSync(path.join(binaries, "buf"), ["generate", "proto", "--template", template], { cwd: root, env });
  assert.deepEqual(generatedIn(path.join(root, "src", "protocol", "etcd", "proto")), generatedIn(out));
});

function generatedIn(folder: string): Readonly<Record<string, string>> {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith("_pb.ts"));
  assert.ok(files.length > 0);
  return Object.fromEntries(files.sort().map((file) => [file, readFileSync(path.join(folder, file), "utf8")]));
}

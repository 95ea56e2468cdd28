import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { DescFile } from "@bufbuild/protobuf";
import * as library from "@bufbuild/protobuf/codegenv2";
import { AssertionError } from "../../../base/index.ts";
import { fileDesc, messageDesc } from "./descriptors.ts";
import * as generated from "./index.ts";

/** The schema of a generated file, as the library decodes it. */
function decodedByLibrary({ name, dependencies }: DescFile): DescFile {
  const source = readFileSync(path.join(import.meta.dirname, `${name}_pb.ts`), "utf8");
  const base64 = /fileDesc\("([^"]+)"/.exec(source)?.[1] ?? assert.fail(`${name} embeds no schema`);
  return library.fileDesc(base64, dependencies.map(decodedByLibrary));
}

/** Converts a descriptor to plain data for comparison. References to other descriptors become names. */
function described(value: unknown, key = ""): unknown {
  if (typeof value !== "object" || value === null) return typeof value === "function" ? "a function" : value;
  if (["file", "parent", "message", "enum", "oneof", "input", "output"].includes(key)) return String(value);
  if (key === "dependencies") return Object.values(value).map(String);
  const entries = Object.entries(value).filter(([name]) => name !== "proto");
  return Object.fromEntries(entries.map(([name, inner]) => [name, described(inner, Array.isArray(value) ? "" : name)]));
}

const exported = Object.entries(generated);

test("every schema decodes to the same descriptors as with @bufbuild/protobuf", () => {
  const files = exported.flatMap(([, value]) => ("kind" in value && value.kind === "file" ? [value] : []));
  assert.equal(files.length, globSync("**/*_pb.ts", { cwd: import.meta.dirname }).length);
  for (const file of files) assert.deepEqual(described(file), described(decodedByLibrary(file)), file.name);
});

test("each descriptor's export name matches its type name", () => {
  for (const [name, value] of exported) {
    if (!("typeName" in value)) continue;
    const local = value.typeName.slice(value.file.proto.package.length + 1).replaceAll(".", "_");
    assert.equal(name, value.kind === "service" ? local : `${local}Schema`);
  }
});

test("a schema is decoded on first use, and one with an unknown feature is rejected", () => {
  const withOptions = Buffer.from([0x42, 0]).toString("base64");
  const message = messageDesc(fileDesc(withOptions), 0);
  assert.throws(() => message.typeName, AssertionError);
});

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { resolveReplica } from "./replica-command.ts";

const root = temporaryDirectory();
const project = path.join(root, "my project");
const BOM = "\ufeff";

const FILES = {
  ...Object.fromEntries(["java", "python3", "go", "make", "npm", "sh", "env"].map((name) => [`../bin/${name}`, "\0"])),
  ...{ "out/Replica.class": "", "lib/gson.jar": "", "../common/A.class": "", "mymod/__main__.py": "", "a b/kv.py": "" },
  ...{ Replica: "", run: "", "app.jar": "", "kv.py": "#!/usr/bin/env python3\n", binary: "\x7fELF\0" },
  ...{ wrapper: "#!/usr/bin/env bash\n", "bare.sh": "java Replica\n", "bom.sh": `${BOM}#!/bin/sh\n` },
  ...{ "crlf.py": "#!/usr/bin/env python3\r\n", "crlf.sh": "java Replica\r\n", "bom.py": `${BOM}#!/usr/bin/python3\n` },
  ...{ "crlf.pl": "#!/usr/bin/perl -w\r\n", "utf16.py": Buffer.from(`${BOM}#!/usr/bin/python3\n`, "utf16le") },
};

for (const [name, content] of Object.entries(FILES)) {
  mkdirSync(path.dirname(path.join(project, name)), { recursive: true });
  writeFileSync(path.join(project, name), content, { mode: 0o755 });
}
process.chdir(project);
process.env["PATH"] = path.join(root, "bin");

// "@" stands for the project's path.
for (const [text, args, copy] of [
  ["./kv.py", [], false],
  ["binary", [], false],
  ["./crlf.pl", [], false],
  ["python3 -u kv.py", ["-u", "@/kv.py"], false],
  ["python3 crlf.py", ["@/crlf.py"], false],
  ["python3 'a b'/kv.py", ["@/a b/kv.py"], false],
  ["python3 a\\ b/kv.py", ["@/a b/kv.py"], false],
  ["java -jar app.jar", ["-jar", "@/app.jar"], false],
  ["java -cp out:lib/* Replica", ["-cp", "@/out:@/lib/*", "Replica"], false],
  ["java -cp out:lib/gson.jar Replica", ["-cp", "@/out:@/lib/gson.jar", "Replica"], false],
  ["java --class-path=.:../common Replica", ["--class-path", `@:${root}/common`, "Replica"], false],
  ["java Replica", ["Replica"], true],
  ["python3 -m mymod", ["-m", "mymod"], true],
  ["PYTHONPATH=src python3 -m mymod", ["PYTHONPATH=src", "python3", "-m", "mymod"], true],
  ["go run .", ["run", "."], true],
  ["make -C ../common run", ["-C", `${root}/common`, "run"], true],
  ["npm start", ["start"], true],
  ["./wrapper", [], true],
  ["./bom.sh", [], true],
  ["./bare.sh", [], true],
  ["sh bare.sh", ["@/bare.sh"], true],
] as const) {
  test(`the replica command ${text} runs ${copy ? "in a copy of the project" : "with absolute paths"}`, () => {
    const result = resolveReplica(text);
    assert.ok(result.ok, JSON.stringify(result));
    assert.deepEqual(
      result.command.args.map((arg) => arg.replaceAll(project, "@")),
      args,
    );
    assert.equal(result.command.project, copy ? project : undefined);
  });
}

for (const [text, problem] of [
  ["./crlf.py", /^"\.\/crlf\.py" has Windows line endings \(CRLF\); save it with LF/],
  ["./crlf.sh", /CRLF/],
  ["sh crlf.sh", /^"crlf\.sh" has Windows line endings/],
  ["./bom.py", /begins with a byte order mark/],
  ["./utf16.py", /is saved as UTF-16/],
  ["python3 no.py", /^there is no file "no\.py"$/],
  ["java -cp build:jars/* Replica", /^nothing on the class path "build:jars\/\*" exists/],
] as const) {
  test(`resolveReplica rejects ${text}`, () => {
    const result = resolveReplica(text);
    assert.match(result.ok ? "accepted" : result.problem, problem);
  });
}

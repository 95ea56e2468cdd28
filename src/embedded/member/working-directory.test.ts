import assert from "node:assert/strict";
import { test } from "node:test";
import { SOCKET_URL } from "../protocol.ts";
import { hasRelativePath } from "./working-directory.ts";

test("only flags with relative paths keep a member in its working directory", () => {
  const relative = [
    "--wal-dir=wal",
    "--key-file=../key",
    "--log-outputs=stderr,log",
    "--listen-client-urls=unix:///a,unix://b",
  ];
  const others = [
    "--name=a",
    "--wal-dir=/wal",
    "--peer-secret-file=<secret>",
    "--access-log=stdout",
    `--listen-client-urls=${SOCKET_URL}`,
  ];
  assert.deepEqual([...relative, ...others].filter(hasRelativePath), relative);
});

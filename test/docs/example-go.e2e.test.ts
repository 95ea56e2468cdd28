// The Go example of docs/use/other-languages.md. It is outside the CI gate because compiling the client is slow.
import { existsSync } from "node:fs";
import { test } from "node:test";
import { skipWithout } from "../support/system-programs.ts";
import { assertProgramWorks } from "./other-languages.ts";

const CLIENT = "/usr/share/gocode/src/go.etcd.io/etcd/clientv3";
const skipWithoutClient =
  !existsSync(CLIENT) && `${CLIENT} not found; on Debian 12: apt-get install golang-etcd-server-dev`;

test("the Go example works as written", { skip: skipWithout("go") || skipWithoutClient }, () =>
  assertProgramWorks("Go", "example.go"),
);

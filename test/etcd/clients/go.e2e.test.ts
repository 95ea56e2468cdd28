// Tests Debian's build of etcd's Go client. It is outside the CI gate because compiling the client is slow.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { runProgram } from "../../support/run-program.ts";
import { DEBIAN_GOPATH, skipWithoutGoClient } from "../../support/system-programs.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();

test(`the Go client does not repeat a put whose deadline expires on ${product}`, {
  skip: skipWithoutGoClient(),
}, async () => {
  await using cluster = await Cluster.start({ product, size: 3 });
  const program = path.join(import.meta.dirname, "short-deadlines.go");
  const env = { GOPATH: DEBIAN_GOPATH, GO111MODULE: "off" };
  // With fewer than three endpoints, the client waits 25 ms before it repeats a call.
  const { status, stdout, stderr } = await runProgram("go", ["run", program, ...cluster.clientUrls], {
    env,
    timeoutMs: 600_000,
  });
  assert.equal(status, 0, stderr);
  assert.equal(Number(stdout), 500, "the number of puts that timed out");

  await using client = new Client({ endpoints: cluster.clientUrls });
  const { kvs } = await client.get("key/", { prefix: true });
  const repeated = kvs.filter(({ version }) => version > 1).map(({ keyText }) => keyText);
  assert.deepEqual(repeated, []);
});

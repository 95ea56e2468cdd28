// Tests Debian's python3-etcd3 by running python-client.py and checking its output.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { runProgram } from "../../support/run-program.ts";
import { PYTHON, skipWithoutPython } from "../../support/system-programs.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();

const EXPECTED = `get 1 py/a 1
prefix [('py/a', '1'), ('py/b', '2')]
previous 1
replace True False
absent False True
transaction True 2
watch [('PutEvent', 'watched/1', 'a'), ('PutEvent', 'watched/2', 'b'), ('DeleteEvent', 'watched/1', '')]
lease 600 ['leased'] [600]
revoked None
lock True True
unlock True True
status 3 True
members 3
deleted 3
`;

test(`python3-etcd3 can use keys, watches, leases, locks and snapshots on ${product}`, {
  skip: skipWithoutPython("etcd3"),
}, async (t) => {
  await using cluster = await Cluster.start({ product, size: 3 });
  const { hostname, port } = new URL(cluster.member(1).clientUrl);
  const script = path.join(import.meta.dirname, "python-client.py");
  const snapshot = path.join(cluster.directory, "snapshot");
  // The protobuf messages that Debian ships were generated for an older runtime.
  const env = { PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: "python" };
  const { status, stdout, stderr } = await runProgram(PYTHON, [script, hostname, port, snapshot], { env });
  assert.equal(status, 0, `${stdout}${stderr}`);
  const [future = ""] = stdout.split("\n").filter((line) => line.startsWith("future"));
  assert.equal(stdout.replace(`${future}\n`, ""), EXPECTED);
  t.diagnostic(future);
  assert.match(future, /future revision/);
  assert.equal(statSync(snapshot).size % 512, 32);
});

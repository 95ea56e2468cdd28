// Tests authentication by client certificate. The same etcdctl commands must print the same output for etcd and
// Keelson.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { Product } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { runProgram } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";

/** Each step is a certificate name ("" for none) and a command. Ann may access the key "a", and ben the key "b". */
const STEPS: readonly (readonly [certificate: string, ...words: string[]])[] = [
  ["root", "user", "add", "root:1"],
  ["root", "user", "add", "ann", "--no-password"],
  ["root", "user", "add", "ben:1"],
  ["root", "user", "grant-role", "root", "root"],
  ...["ann", "ben"].flatMap((name): [string, ...string[]][] => [
    ["root", "role", "add", name],
    ["root", "role", "grant-permission", name, "readwrite", name.slice(0, 1)],
    ["root", "user", "grant-role", name, name],
  ]),
  ["root", "auth", "enable"],
  ["ann", "put", "a", "1"],
  ["ann", "get", "a"],
  ["ann", "get", "b"],
  ["ann", "user", "get", "ann"],
  ["ann", "user", "list"],
  ["nobody", "get", "a"],
  ["", "get", "a"],
  // A password takes precedence.
  ["ann", "--user=ben:1", "get", "a"],
  ["ann", "--user=ben:1", "put", "b", "1"],
  ["ann", "--user=ben:2", "get", "b"],
  ["root", "user", "revoke-role", "ann", "ann"],
  ["ann", "get", "a"],
  ["root", "user", "delete", "ann"],
  ["ann", "get", "a"],
  ["root", "auth", "disable"],
  ["nobody", "get", "a"],
];

/** Runs STEPS against one product, and returns etcdctl's output for each step. */
async function outputs(t: TestContext, product: Product, authority: TestAuthority): Promise<readonly string[]> {
  const cluster = await Cluster.create({ product, flags: ["--bcrypt-cost=4"] });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const { certFile, keyFile } = authority.issue(product); // each server gets its own files
  member.addFlags(
    `--listen-client-urls=${member.clientUrl},${url}`,
    ...[`--cert-file=${certFile}`, `--key-file=${keyFile}`],
    ...[`--trusted-ca-file=${authority.caFile}`, "--client-cert-auth"],
  );
  member.start();
  await member.ready();
  const printed: string[] = [];
  for (const [name, ...words] of STEPS) {
    const shown = [
      `--cert=${authority.file(`${name}.pem`)}`,
      `--key=${authority.file(`${name}.key`)}`,
      `--cacert=${authority.caFile}`,
    ];
    const flags = name === "" ? [`--endpoints=${member.clientUrl}`] : [`--endpoints=${url}`, ...shown];
    const { stdout, stderr } = await runProgram("etcdctl", [...flags, ...words], { env: { ETCDCTL_API: "3" } });
    printed.push(`${name}: ${words.join(" ")}\n${stdout}${stderr.replace(/^\{"level".*\n/gm, "")}`);
  }
  return printed;
}

test("a client certificate's common name identifies the user, as in etcd", {
  skip: skipWithout("etcd", "etcdctl"),
}, async (t) => {
  const authority = new TestAuthority();
  for (const name of ["root", "ann", "nobody"]) authority.issue(name);
  const [etcd, keelson] = await Promise.all([outputs(t, "etcd", authority), outputs(t, "keelson", authority)]);
  assert.deepEqual(keelson, etcd);
  assert.equal(new Set(etcd).size, STEPS.length - 1);
});

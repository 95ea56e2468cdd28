// Members that share a wildcard certificate, and find each other in /etc/hosts. They run in namespaces with their own
// hosts file and no network.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { runInNamespaces, withoutNamespaces as skip } from "../../support/namespaces.ts";
import { issueCa, issueLeaf } from "../../support/pki/issuer.ts";
import { KEELSON } from "../../support/repository.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/** $1 is the program, $2 the host of both members. The members end with the namespace. */
const SCRIPT = `mount --bind hosts /etc/hosts || exit
for n in 1 2; do
  "$1" serve --name m$n --data-dir m$n --initial-cluster "m1=https://$2:12380,m2=https://$2:22380" \\
    --listen-peer-urls https://127.0.0.1:$n"2380" --initial-advertise-peer-urls "https://$2:$n"2380 \\
    --listen-client-urls https://127.0.0.1:$n"2379" --cert-file m.crt --key-file m.key \\
    --peer-cert-file m.crt --peer-key-file m.key --peer-trusted-ca-file ca.crt &
done
until "$1" put a 1 --endpoints "https://$2:12379" --cacert ca.crt; do sleep 0.2; done`;

for (const [wildcard, host, hostsFile] of [
  ["*.db", "db-0.db", "127.0.0.1 localhost db-0.db"],
  ["*.db.example.test", "a.db.example.test", "127.0.0.1 a.db.example.test"],
  ["*.db.example.test", "a.db.example.test", "127.0.0.1 localhost\n127.0.0.1 a.db.example.test a"],
] as const) {
  test(`members and a client accept ${wildcard} with the hosts file ${JSON.stringify(hostsFile)}`, { skip }, () => {
    const cwd = temporaryDirectory();
    const ca = issueCa("ca");
    const { cert, key } = issueLeaf("member", { hosts: [wildcard] }, ca);
    for (const [file, text] of Object.entries({
      hosts: `${hostsFile}\n`,
      "ca.crt": ca.cert,
      "m.crt": cert,
      "m.key": key,
    }))
      writeFileSync(path.join(cwd, file), text);
    const { stdout, stderr } = runInNamespaces(SCRIPT, { args: [KEELSON, host], cwd });
    assert.equal(stdout, "OK\n", stderr);
  });
}

// Tests members and the CLI when DNS queries for one host name get no response.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { runInNamespaces, withoutNamespaces as skip } from "../../support/namespaces.ts";
import { issueCa, issueLeaf } from "../../support/pki/issuer.ts";
import { KEELSON } from "../../support/repository.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/** One lookup by the C library would outlast the script. */
const RESOLV_CONF = "nameserver 127.0.0.1\nsearch db.test\noptions timeout:30 attempts:5\n";

/** m1 is in the hosts file. m2 is in the search domain, and listens on the second of its addresses. */
const NAME_SERVER = `
import { NameServer } from ${JSON.stringify(import.meta.resolve("../../support/name-server.ts"))};
await NameServer.listen({
  "A m2.db.test": [[127, 0, 0, 9], [127, 0, 0, 1]],
  "A lost.db.test": "silent",
  "AAAA lost.db.test": "silent",
}, { port: 53 });`;

/** $1 is the program, $2 is Node. */
const SCRIPT = `for file in hosts resolv.conf; do mount --bind $file /etc/$file || exit; done
"$2" name-server.mjs &
for n in 1 2; do
  "$1" serve --name m$n --data-dir m$n --initial-cluster m1=https://m1:12380,m2=https://m2:22380,lost=https://lost:32380 \\
    --listen-peer-urls https://127.0.0.1:$n"2380" --initial-advertise-peer-urls https://m$n:$n"2380" \\
    --listen-client-urls http://127.0.0.1:$n"2379" --peer-cert-file m.crt --peer-key-file m.key --peer-trusted-ca-file ca.crt &
  members="$members $!"
done
until "$1" put a 1 --endpoints lost:32379,m2:22379; do sleep 0.2; done
for member in $members; do kill $member; wait $member; echo "exit status $?"; done`;

test("an unanswered DNS query neither blocks other peers nor delays the exit of members or the CLI", { skip }, () => {
  const cwd = temporaryDirectory();
  const ca = issueCa("ca");
  const { cert, key } = issueLeaf("member", { hosts: ["lost", "m1", "m2"] }, ca);
  const files = {
    hosts: "127.0.0.1 m1\n",
    "resolv.conf": RESOLV_CONF,
    "name-server.mjs": NAME_SERVER,
    "ca.crt": ca.cert,
    "m.crt": cert,
    "m.key": key,
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(cwd, file), text);
  const { stdout, stderr } = runInNamespaces(SCRIPT, { args: [KEELSON, process.execPath], cwd });
  assert.equal(stdout, "OK\nexit status 0\nexit status 0\n", stderr);
});

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { Duplex } from "node:stream";
import { test } from "node:test";
import tls from "node:tls";
import { portOf } from "../../../test/support/cluster/ports.ts";
import { issueCa, issueLeaf, newKey } from "../../../test/support/pki/issuer.ts";
import { startServerHandshake } from "./server-handshake.ts";

for (const keyType of ["P-256", "rsa-2048", "ed25519"] as const)
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const)
    test(`a handshake failure caused by two CAs with the same name includes advice (${keyType}, ${maxVersion})`, async () => {
      const [old, next] = [issueCa("ca", { key: newKey(keyType) }), issueCa("ca", { key: newKey(keyType) })];
      const { cert, key } = issueLeaf("member", {}, old);
      const outcome = Promise.withResolvers<string | undefined>();
      await using server = net.createServer((plain) =>
        startServerHandshake(plain, {
          secureContext: tls.createSecureContext({ ca: [old.cert, next.cert], cert, key }),
          requiresCertificate: true,
          protocols: [],
          timeoutMs: 60_000,
          completed: () => outcome.resolve("completed"),
          failed: outcome.resolve,
        }),
      );
      await once(server.listen(0, "127.0.0.1"), "listening");

      const plain = net.connect({ host: "127.0.0.1", port: portOf(server) }).on("error", () => undefined);
      const alice = issueLeaf("alice", { keyIds: "none" }, next);
      const options = { cert: alice.cert, key: alice.key, maxVersion, rejectUnauthorized: false };
      tls.connect({ ...options, socket: cuttingSecondFlight(plain) }).on("error", () => undefined);
      const reason = await outcome.promise;
      plain.destroy();
      assert.match(String(reason), /^a signature can't be verified .*reissue the certificate with key identifiers$/);
    });

/** Passes on the client's hello, and its next messages without their last byte, so that the server has to wait. */
function cuttingSecondFlight(socket: net.Socket): Duplex {
  let flights = 0;
  const stream = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _, done) => socket.write(++flights === 1 ? bytes : bytes.subarray(0, -1), () => done()),
  });
  socket.on("data", (bytes) => stream.push(bytes));
  return stream;
}

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import tls, { type TLSSocket } from "node:tls";
import { portOf } from "../../../test/support/cluster/ports.ts";
import { oid, sequence, value } from "../../../test/support/pki/der-writer.ts";
import { issueCa, issueLeaf, pem } from "../../../test/support/pki/issuer.ts";
import { TlsConnector } from "./tls-connector.ts";

const ca = issueCa("ca");
const { cert, key } = issueLeaf("member", {}, ca);

/** Connects to a TLS server, and returns the first data received or the reason why the connection closed. */
async function call(trusted: string, answer = (socket: TLSSocket): void => void socket.end("hello")): Promise<string> {
  const server = tls.createServer({ cert, key, maxVersion: "TLSv1.2" }, (socket) => {
    socket.on("error", () => socket.destroy());
    answer(socket);
  });
  await using listening = server.listen(0, "127.0.0.1");
  await once(listening, "listening");
  const socket = new TlsConnector({ ca: trusted }).connect({
    address: "127.0.0.1",
    port: portOf(server),
    host: "localhost",
  });
  const outcome = await new Promise((resolve) => {
    socket
      .on("data", resolve)
      .on("error", resolve)
      .on("close", () => resolve("closed"));
  });
  socket.destroy();
  return String(outcome);
}

test("the client rejects TLS renegotiation, which could replace the server certificate without verification", async () => {
  const outcome = await call(ca.cert, (socket) => void socket.renegotiate({}, () => socket.end("renegotiated")));
  assert.notEqual(outcome, "renegotiated");
});

test("a CA whose PEM trust settings reject server authentication is not trusted", async () => {
  const rejectedFor = (use: string): string =>
    pem("TRUSTED CERTIFICATE", Buffer.concat([ca.der, sequence(value(0xa0, oid(use)))]));
  const [servers, mail] = [rejectedFor("1.3.6.1.5.5.7.3.1"), rejectedFor("1.3.6.1.5.5.7.3.4")];
  assert.match(await call(issueCa("other").cert + servers), /the server's certificate comes from another/);
  assert.throws(() => new TlsConnector({ ca: servers }), /has only CAs that it marks as rejected for servers/);
  assert.equal(await call(mail), "hello");
});

test("an incomplete PEM block in tls.ca is ignored with a warning", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  assert.equal(await call(ca.cert + ca.cert.slice(0, 99)), "hello");
  assert.match(
    String(warn.mock.calls[0]?.arguments[0]),
    /^tls\.ca: the text has an incomplete PEM block at line \d+: /,
  );
});

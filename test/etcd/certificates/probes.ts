// A TLS client and a TLS server that present a given certificate and do not verify their peer.
import { once } from "node:events";
import type { Socket } from "node:net";
import tls from "node:tls";
import { portOf } from "../../support/cluster/ports.ts";
import type { Offer } from "./generate.ts";

/** Without `ca`, OpenSSL adds nothing to the chain. Level 0 lets it present weak certificates. */
function credentialsOf({ leaf, sent, tlsVersion }: Offer): tls.SecureContextOptions {
  const cert = [leaf, ...sent].map((one) => one.cert).join("");
  return { cert, key: leaf.key, ciphers: "DEFAULT@SECLEVEL=0", maxVersion: tlsVersion };
}

/** Returns whether a port serves a client with this certificate. Client and peer ports both serve /version. */
export function isServed(port: number, offer: Offer): Promise<boolean> {
  const socket = tls.connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ...credentialsOf(offer) });
  socket.write("GET /version HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n");
  return new Promise((resolve) => {
    socket.once("data", (bytes: Buffer) => {
      resolve(/^HTTP\/1\.1 (?!403)/.test(bytes.toString("latin1")));
      socket.destroy();
    });
    socket.on("error", () => undefined).on("close", () => resolve(false));
  });
}

/** A TLS server that reports whether its first client accepted the server's certificate. */
export interface ProbeServer extends Disposable {
  readonly url: string;
  /** True if the caller sent data after the handshake, false if it closed the connection before. */
  readonly isTrusted: Promise<boolean>;
}

export async function serveOffer(offer: Offer): Promise<ProbeServer> {
  const { promise: isTrusted, resolve } = Promise.withResolvers<boolean>();
  const server = tls.createServer({ ...credentialsOf(offer), ALPNProtocols: ["h2", "http/1.1"] }, (socket) => {
    socket.on("error", () => undefined).on("close", () => resolve(false));
    socket.once("data", () => {
      resolve(true);
      socket.destroy();
    });
  });
  const sockets: Socket[] = [];
  server.on("connection", (socket: Socket) => sockets.push(socket)).on("tlsClientError", () => resolve(false));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `https://${offer.host}:${portOf(server)}`,
    isTrusted,
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

// TLS connections to members.

import { isIP } from "node:net";
import type { TLSSocket } from "node:tls";
import { isOn } from "../arguments.ts";
import { serverProblem } from "./server-certificate.ts";
import { materialOf, type TlsMaterial, type TlsOptions } from "./tls-options.ts";

export interface TlsTarget {
  /** The IP address to connect to. */
  readonly address: string;
  readonly port: number;
  /** The endpoint's host name or IP address. */
  readonly host: string;
}

export class TlsConnector {
  readonly #options: TlsOptions;
  #material: TlsMaterial;

  /** Throws TlsOptionsError if the options cannot be used. */
  constructor(options: TlsOptions) {
    this.#options = options;
    this.#material = materialOf(options);
    for (const warning of this.#material.warnings) process.emitWarning(warning);
  }

  /** Whether the client has a certificate to present. */
  get hasCertificate(): boolean {
    return this.#options.cert !== undefined;
  }

  /**
   * Reloads the certificates and keys that are given as files. During a rotation, a file may be missing or incomplete,
   * or the certificate may not match the key. In that case, the previously loaded versions stay in use.
   */
  refresh(): void {
    const { ca, cert, key } = this.#options;
    const usesFiles = [ca, cert, key].some((source) => typeof source === "object" && "file" in source);
    if (!usesFiles) return;
    try {
      this.#material = materialOf(this.#options);
    } catch {
      // The next connection attempt reloads again. If the old certificate has expired, the handshake reports that.
    }
  }

  /** Starts connecting. If the member's certificate is rejected, the socket emits an error before anything is sent. */
  connect({ address, port, host }: TlsTarget): TLSSocket {
    const { serverName = host, insecureSkipVerify } = this.#options;
    const { secureContext, trusted } = this.#material;
    const socket = process.getBuiltinModule("node:tls").connect({
      host: address,
      port,
      secureContext,
      ALPNProtocols: ["h2"],
      // SNI allows only host names, not IP addresses (RFC 6066).
      servername: isIP(serverName) === 0 ? serverName : "",
      // Node's verification is replaced by the "secureConnect" listener below, which runs at the same point, before any
      // application data is sent.
      checkServerIdentity: () => undefined,
      rejectUnauthorized: false,
    });
    socket.once("secureConnect", () => {
      const problem = isOn(insecureSkipVerify) ? undefined : serverProblem(socket, { serverName, trusted });
      if (problem !== undefined) socket.destroy(new Error(`the server's certificate ${problem}`));
    });
    return socket.setNoDelay(true).setKeepAlive(true);
  }
}

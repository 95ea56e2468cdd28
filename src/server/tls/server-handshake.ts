// The server's half of a TLS handshake, up to the point where the caller's certificate can be verified.
//
// `tls.Server` can't be used for this. It closes the connection if OpenSSL refuses the certificate, before the caller's
// address can be read. It also ignores `allowPartialTrustChain`.
import type net from "node:net";
import { type SecureContext, TLSSocket } from "node:tls";

export interface ServerHandshakeOptions {
  readonly secureContext: SecureContext;
  /**
   * A caller without a certificate receives the alert "certificate required". One with any certificate completes the
   * handshake.
   */
  readonly requiresCertificate: boolean;
  /** For ALPN, the preferred protocol first. */
  readonly protocols: readonly string[];
  readonly timeoutMs: number;
  /** `opensslError`: the code with which OpenSSL refuses the caller's certificate. */
  readonly completed: (socket: TLSSocket, opensslError: string | undefined) => void;
  /**
   * Called if the handshake fails. `reason` is one line, or undefined if the client just disconnected, as port scanners
   * and health checks do.
   */
  readonly failed: (reason: string | undefined) => void;
}

/** The parts of OpenSSL that verify signatures, as its errors name them. */
const SIGNATURE_FAILURE = /:(rsa|elliptic curve|digital envelope|asn1 encoding) routines:/;

/** The handle through which `tls.Server` reads OpenSSL's verdict; Node's types lack it. */
interface SslHandle {
  readonly ssl: { verifyError(): { readonly code: string } | null };
}

/** Calls `completed` or `failed`, once. */
export function startServerHandshake(plain: net.Socket, options: ServerHandshakeOptions): void {
  const { secureContext, requiresCertificate, protocols, timeoutMs, completed, failed } = options;
  const socket = new TLSSocket(plain, {
    isServer: true,
    secureContext,
    requestCert: requiresCertificate,
    rejectUnauthorized: requiresCertificate,
    ALPNProtocols: [...protocols],
  }) as TLSSocket & SslHandle;
  let isPending = true;
  const close = (reason: string | undefined): void => {
    if (isPending) failed(reason);
    isPending = false;
    clearTimeout(timeout);
    socket.destroy();
  };
  const timeout = setTimeout(() => close("the handshake timed out"), timeoutMs);
  const hangUp = (): void => close(undefined);
  // Without a `tls.Server`, a damaged record after the handshake is reported only as "_tlsError".
  for (const event of ["error", "_tlsError"]) socket.on(event, (error) => close(reasonOf(error)));
  socket.on("end", hangUp).on("close", hangUp);
  socket.once("secure", () => {
    if (!isPending) return;
    isPending = false;
    clearTimeout(timeout);
    socket.off("end", hangUp).off("close", hangUp);
    completed(socket, socket.ssl.verifyError()?.code);
  });
}

function reasonOf(error: NodeJS.ErrnoException): string | undefined {
  if (error.code === "ECONNRESET") return undefined;
  // OpenSSL's message begins with numbers that differ each time.
  const reason = "reason" in error && typeof error.reason === "string" ? error.reason : (error.code ?? error.message);
  // Without key identifiers, OpenSSL may try the wrong one of two CAs with the same name. The policy would find the
  // right one. But the error stays in OpenSSL's queue, and Node reports it as soon as the handshake has to wait for
  // more bytes.
  if (!SIGNATURE_FAILURE.test(error.message)) return reason;
  return `a signature can't be verified (${reason}); if two CAs have the same name, reissue the certificate with key identifiers`;
}

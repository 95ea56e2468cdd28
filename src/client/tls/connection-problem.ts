// Turns connection errors into actionable messages. Node and OpenSSL report the cause but not the remedy, and different
// servers report the same problem in different ways.

/** How far a connection got before it failed. */
export interface Attempt {
  /** Whether the client speaks TLS. */
  readonly isSecure: boolean;
  /**
   * Whether the client has completed its side of the TLS handshake. With TLS 1.3, that happens before the server
   * verifies the client certificate.
   */
  readonly isEncrypted: boolean;
  readonly hasCertificate: boolean;
}

/** The message for a server without HTTP/2, which is detected either by ALPN or from the server's first bytes. */
export const NOT_HTTP2 = "the server does not speak HTTP/2";
const CLIENT_CERTIFICATE = "a client certificate (tls.cert and tls.key, --cert and --key)";
/** Matches the TLS alerts with which servers reject a missing or invalid client certificate. */
const CERTIFICATE_ALERT =
  /alert (certificate required|handshake failure|(?:bad|unsupported) certificate|unknown ca|certificate \w+)/;

/**
 * Explains why a connection failed. `error` is the socket's error, or undefined if the server closed the connection.
 */
export function connectionProblem(error: Error | undefined, attempt: Attempt): string {
  if (error === undefined) return explainClose(attempt);
  if (!attempt.isSecure) return error.message;
  // An error without a code was created by this client, and already has a helpful message.
  if (!("code" in error)) return error.message;
  const firstLine = error.message.replace(/\n.*/s, "");
  // Match on OpenSSL's text rather than on the code, because every TLS error during a write has the code EPROTO.
  return handshakeProblem(error.message, attempt) ?? firstLine;
}

function handshakeProblem(message: string, attempt: Attempt): string | undefined {
  if (/disconnected before secure TLS/.test(message)) return explainClose(attempt);
  if (/wrong version number|packet length too long/.test(message)) return "the server does not use TLS; use http://";
  if (/alert protocol version|unsupported protocol/.test(message))
    return "the server does not support TLS 1.2 or newer";
  if (/cert not for signing/.test(message))
    return "the server's certificate lacks the key usage digitalSignature; reissue it with that usage, or allow TLS 1.3";
  if (/no application protocol/.test(message)) return NOT_HTTP2;
  const alert = CERTIFICATE_ALERT.exec(message)?.[1];
  if (alert === undefined) return undefined;
  if (!attempt.hasCertificate) return `the server requires ${CLIENT_CERTIFICATE}`;
  return `the server rejected the client certificate (${alert}): it may have expired, or come from another authority`;
}

function explainClose({ isSecure, isEncrypted, hasCertificate }: Attempt): string {
  const what = "the server closed the connection";
  if (!isSecure) return `${what}; if it requires TLS, use https://`;
  if (!isEncrypted) return `${what} during the TLS handshake; if it does not use TLS, use http://`;
  if (!hasCertificate) return `${what} after the TLS handshake; it may require ${CLIENT_CERTIFICATE}`;
  return `${what} after the TLS handshake; it may have rejected the client certificate`;
}

/** Why a certificate can't be read or created. The message is one line; it doesn't name the file that something was read from. */
export class CertificateError extends Error {
  override readonly name = "CertificateError";
}

// The error for unusable certificates, keys and names.
import { UsageError } from "../../base/index.ts";

/** Thrown if a certificate can't be read or created. The message is one line, and does not include the file name. */
export class CertificateError extends UsageError {
  override readonly name = "CertificateError";
}

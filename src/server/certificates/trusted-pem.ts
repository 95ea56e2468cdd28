// Certificates in OpenSSL's format for trust anchors, which Node can't export.
import type { X509Certificate } from "node:crypto";
import { loadX509 } from "./x509.ts";

/** Encodes a certificate as an OpenSSL trust anchor for all purposes. */
export type TrustedPemWriter = (certificate: X509Certificate) => string;

/** OpenSSL's trust settings, which follow a certificate in DER: a list with the purpose "any". */
const ANY_PURPOSE = Buffer.from("300830060604551d2500", "hex");

export async function loadTrustedPemWriter(): Promise<TrustedPemWriter> {
  const { PemConverter } = await loadX509();
  return ({ raw }) => PemConverter.encode(Buffer.concat([raw, ANY_PURPOSE]), "TRUSTED CERTIFICATE");
}

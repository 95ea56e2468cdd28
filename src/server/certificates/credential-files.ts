// Certificates and keys in files.
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { CertificateError } from "../../platform/pki/index.ts";
import type { CertifiedKey } from "./credentials.ts";

export interface CredentialFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Writes the certificate and the key, creating directories as needed. Only the owner can read the key. Throws
 * CertificateError without changing any file if either file exists, because an overwritten CA key cannot be recovered.
 */
export function writeCredentials({ cert, key }: CertifiedKey, { certFile, keyFile }: CredentialFiles): void {
  writeNew(keyFile, key, 0o600);
  try {
    writeNew(certFile, cert, 0o644);
  } catch (error) {
    rmSync(keyFile);
    throw error;
  }
}

/** Replaces a world-readable file atomically: a reader sees the old text or the new one. */
export function replaceFile(file: string, text: string): void {
  const tempFile = `${file}.new`;
  writeFileSync(tempFile, text, { mode: 0o644, flush: true });
  renameSync(tempFile, file);
}

function writeNew(file: string, text: string, mode: number): void {
  mkdirSync(path.dirname(file), { recursive: true });
  try {
    writeFileSync(file, text, { flag: "wx", mode, flush: true });
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EEXIST") {
      throw new CertificateError(`${file} already exists`, { cause: error });
    }
    throw error;
  }
}

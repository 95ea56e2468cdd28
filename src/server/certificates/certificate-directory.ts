// A directory of certificates and keys: NAME.crt and NAME.key for each member and client, and the CA's ca.crt and
// ca.key.
import path from "node:path";
import { inputErrorOf, readBytes, SETTINGS_BYTES_MAX } from "../../platform/input/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { CredentialFiles } from "./credential-files.ts";
import type { CertifiedKey } from "./credentials.ts";

/** The files of a member or client. Characters that file names can't have are replaced. */
export function credentialFilesIn(directory: string, name: string): CredentialFiles {
  const base = path.join(directory, name.replaceAll(/[^\p{L}\p{N}._@+=-]/gu, "_"));
  return { certFile: `${base}.crt`, keyFile: `${base}.key` };
}

export function authorityFiles(directory: string): CredentialFiles {
  return credentialFilesIn(directory, "ca");
}

/** Returns the paths of a certificate and of the .key file with the same base name. */
export function certAndKeyFiles(certFile: string): CredentialFiles {
  const { dir, name } = path.parse(certFile);
  return { certFile, keyFile: path.join(dir, `${name}.key`) };
}

/** Throws ServerConfigError if one of the files cannot be read. */
export function readCredentials({ certFile, keyFile }: CredentialFiles): CertifiedKey {
  return { cert: readPemFile(certFile), key: readPemFile(keyFile) };
}

/**
 * Reads a file as Latin-1, which preserves its bytes for the PEM parser. Throws ServerConfigError if the file cannot be
 * read.
 */
export function readPemFile(file: string): string {
  try {
    return readBytes(file, { bytesMax: SETTINGS_BYTES_MAX }).toString("latin1");
  } catch (error) {
    throw new ServerConfigError(`${file}: ${inputErrorOf(error).message}`);
  }
}

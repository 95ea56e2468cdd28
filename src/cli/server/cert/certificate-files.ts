// Where `keelson cert` keeps certificates and keys: NAME.crt and NAME.key in one directory, with those of the authority, ca.crt and ca.key.
import { readFileSync } from "node:fs";
import path from "node:path";
import { inputErrorOf } from "../../../platform/input/index.ts";
import {
  CertificateError,
  type CertifiedKey,
  type CredentialFiles,
  writeCredentials,
} from "../../../server/certificates/index.ts";
import { ConfigError } from "../../flags.ts";
import { programName } from "../../package.ts";

/** The files of a member or client. Users may have names that no file can have. */
export function credentialFilesIn(directory: string, name: string): CredentialFiles {
  const base = path.join(directory, name.replaceAll(/[^\p{L}\p{N}._@+=-]/gu, "_"));
  return { certFile: `${base}.crt`, keyFile: `${base}.key` };
}

export function authorityFiles(directory: string): CredentialFiles {
  return credentialFilesIn(directory, "ca");
}

/** The files of a certificate whose own file is known: the key lies beside it. */
export function filesBeside(certFile: string): CredentialFiles {
  const { dir, name } = path.parse(certFile);
  return { certFile, keyFile: path.join(dir, `${name}.key`) };
}

/** Throws ConfigError if there is no authority in the directory. */
export function readAuthority(directory: string): CertifiedKey {
  try {
    return readCredentials(authorityFiles(directory));
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const creation = `\`${programName()} cert ca\``;
    throw new ConfigError(`${error.message}; create an authority with ${creation}, or name its directory with --dir`);
  }
}

/** Throws ConfigError if one of the files cannot be read. */
export function readCredentials({ certFile, keyFile }: CredentialFiles): CertifiedKey {
  return { cert: readPemFile(certFile), key: readPemFile(keyFile) };
}

/** One character per byte, for the PEM reader, which knows the encodings. Throws ConfigError if the file cannot be read. */
export function readPemFile(file: string): string {
  try {
    return readFileSync(file, "latin1");
  } catch (error) {
    throw new ConfigError(`${file}: ${inputErrorOf(error).message}`);
  }
}

/** Writes new files. Throws ConfigError if one of them exists. */
export function keepCredentials(credentials: CertifiedKey, files: CredentialFiles): void {
  try {
    writeCredentials(credentials, files);
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error;
    const renewal = `\`${programName()} cert renew ${files.certFile}\``;
    throw new ConfigError(
      `${error.message}; to keep the key, renew it with ${renewal}; for a new key, as after a revocation, move both files away`,
    );
  }
}

// File operations for `keelson cert`, with error messages that suggest a command to fix the problem.

import { shellWords } from "../../../base/index.ts";
import {
  authorityFiles,
  CertificateError,
  type CertifiedKey,
  type CredentialFiles,
  readCredentials,
  ServerConfigError,
  writeCredentials,
} from "../../../server/certificates/index.ts";
import { ConfigError } from "../../flags.ts";
import { programName } from "../../package.ts";

/** Throws ConfigError if there is no CA in the directory. */
export function readAuthority(directory: string): CertifiedKey {
  try {
    return readCredentials(authorityFiles(directory));
  } catch (error) {
    if (!(error instanceof ServerConfigError)) throw error;
    const flags = directory === "certs" ? [] : ["--dir", directory];
    const creation = `\`${programName()} ${shellWords(["cert", "ca", ...flags])}\``;
    throw new ConfigError(`${error.message}; create an authority with ${creation}, or name its directory with --dir`);
  }
}

/** Writes new files. Throws ConfigError if one of them exists. */
export function saveCredentials(credentials: CertifiedKey, files: CredentialFiles): void {
  try {
    writeCredentials(credentials, files);
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error;
    const renewal = `\`${programName()} cert renew ${shellWords([files.certFile])}\``;
    throw new ConfigError(
      `${error.message}; to keep the key, renew it with ${renewal}; ` +
        "for a new key, for example after a revocation, move both files elsewhere",
    );
  }
}

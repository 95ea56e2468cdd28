// `keelson cert`: the certificates of a cluster with TLS.
import path from "node:path";
import { Command } from "commander";
import { printable, shellWords } from "../../../base/index.ts";
import { writeStdout } from "../../../platform/terminal/index.ts";
import {
  authorityFiles,
  CertificateError,
  certAndKeyFiles,
  createAuthority,
  credentialFilesIn,
  extendRevocationList,
  hostsOfMember,
  isRevoked,
  issueCertificate,
  readCertificateInfo,
  readCredentials,
  readPemFile,
  renewCertificate,
  replaceCertificate,
  replaceFile,
  revocationListFile,
  serialNumbersOf,
} from "../../../server/certificates/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { ConfigError, integer } from "../../flags.ts";
import { programName } from "../../package.ts";
import { describeCertificate, describeValidity, isExpired } from "../cert/certificate-text.ts";
import { addHosts, addSerials } from "../cert/flag-values.ts";
import { readAuthority, saveCredentials } from "../cert/with-advice.ts";

interface CertFlags {
  readonly dir: string;
  readonly days?: number;
}

const HELP = `
To create the certificates for mutual TLS:
  keelson cert ca
  keelson cert member m1 --host 10.0.0.1
  keelson cert client alice

Each command writes NAME.crt and NAME.key in PEM format, and prints how to use them.
Private keys are readable only by you. Existing files are not overwritten.`;

/** The command `keelson cert`, with its subcommands. */
export function certCommand(): Command {
  return new Command("cert")
    .description("Creates, renews, revokes and inspects a cluster's TLS certificates.")
    .addHelpText("after", HELP)
    .addCommand(authorityCommand())
    .addCommand(memberCommand())
    .addCommand(clientCommand())
    .addCommand(renewCommand())
    .addCommand(revokeCommand())
    .addCommand(showCommand());
}

function authorityCommand(): Command {
  return withDays(new Command("ca"), "3650")
    .summary("create a certificate authority (CA)")
    .description("Creates a certificate authority (CA), which signs the cluster's member and client certificates.")
    .option("--dir <directory>", "directory for ca.crt and ca.key", "certs")
    .option("--name <name>", "common name of the CA", "Keelson CA")
    .action(async ({ dir, name, days }: CertFlags & { readonly name: string }) => {
      const authority = await createAuthority({ name, days });
      const { certFile, keyFile } = authorityFiles(dir);
      saveCredentials(authority, { certFile, keyFile });
      print(`${certFile}: ${describeValidity(authority.cert)}. All members and clients need this file.`);
      print(`${keyFile}: signs certificates that the cluster accepts. Keep it secret, and off the members.`);
    });
}

function memberCommand(): Command {
  return withDays(new Command("member"), "365")
    .summary("create a member certificate")
    .description("Creates the certificate that a member presents to clients and to other members.")
    .argument("<name>", "name of the member")
    .option(
      "--host <list>",
      "comma-separated host names, IP addresses or URLs of the member; the member name and localhost are always " +
        "included",
      addHosts,
      [],
    )
    .option("--dir <directory>", "directory that contains the CA and receives the new files", "certs")
    .action(async (name: string, { dir, days, host }: CertFlags & { readonly host: readonly string[] }) => {
      const hosts = hostsOfMember(name, host);
      const member = await issueCertificate(readAuthority(dir), { name, hosts, days });
      const { certFile, keyFile } = credentialFilesIn(dir, name);
      saveCredentials(member, { certFile, keyFile });
      const { certFile: caFile } = authorityFiles(dir);
      print(`${certFile}: ${describeValidity(member.cert)} for ${hosts.join(", ")}`);
      print(`${keyFile}: its key`);
      print(`\nCopy both files and ${caFile} to the member, and start it with https:// URLs and these flags:`);
      print(`  ${shellWords(["--cert-file", certFile, "--key-file", keyFile])} \\`);
      print(`  ${shellWords(["--trusted-ca-file", caFile, "--client-cert-auth"])} \\`);
      print(`  ${shellWords(["--peer-cert-file", certFile, "--peer-key-file", keyFile])} \\`);
      print(`  ${shellWords(["--peer-trusted-ca-file", caFile, "--peer-cert-allowed-cn", `${name},OTHER_MEMBERS`])}`);
      print("OTHER_MEMBERS: the other members' names, separated by commas. Only these can join the cluster.");
    });
}

function clientCommand(): Command {
  return withDays(new Command("client"), "365")
    .summary("create a client certificate")
    .description(
      "Creates a client certificate. If authentication is enabled, the certificate identifies the client as the " +
        "user <name>.",
    )
    .argument("<name>", "name of the user")
    .option("--dir <directory>", "directory that contains the CA and receives the new files", "certs")
    .action(async (name: string, { dir, days }: CertFlags) => {
      const client = await issueCertificate(readAuthority(dir), { name, days });
      const { certFile, keyFile } = credentialFilesIn(dir, name);
      saveCredentials(client, { certFile, keyFile });
      const { certFile: caFile } = authorityFiles(dir);
      print(`${certFile}: ${describeValidity(client.cert)} for the user ${printable(name)}`);
      print(`${keyFile}: its key`);
      print(`\nCopy both files and ${caFile} to the client, and connect with these flags:`);
      print(`  ${programName()} endpoint status --endpoints https://HOST:2379 \\`);
      print(`  ${shellWords(["--cacert", caFile, "--cert", certFile, "--key", keyFile])}`);
    });
}

function renewCommand(): Command {
  return withDays(new Command("renew"), "the same period as the old certificate")
    .summary("renew certificates")
    .description(
      "Replaces each certificate with one that has the same names and key, and a validity period that starts " +
        "now. The private key must be in the same directory as the certificate. Renewing a CA does not invalidate " +
        "the certificates that it has signed.",
    )
    .argument("<files...>", "certificates, such as certs/m1.crt")
    .option("--dir <directory>", "directory that contains the CA (default: the certificate's directory)")
    .action(async (certFiles: readonly string[], { dir, days }: Partial<CertFlags>) => {
      continueWhenOutputIsClosed();
      for (const certFile of certFiles) await renew(certFile, { dir, days });
    });
}

async function renew(
  certFile: string,
  { dir = path.dirname(certFile), days }: { readonly dir: string | undefined; readonly days: number | undefined },
): Promise<void> {
  const before = readCredentials(certAndKeyFiles(certFile));
  const listFile = revocationListFile(dir);
  const [facts] = await withFileContext(certFile, () => readCertificateInfo(before.cert));
  if (await withFileContext(listFile, () => isRevoked(before, listFile)))
    return print(`${certFile}: not renewed, because it was revoked`);
  await withFileContext(certFile, async () => {
    const isSelfSigned = facts?.isSelfSigned === true;
    const renewed = await renewCertificate(before, { authority: isSelfSigned ? undefined : readAuthority(dir), days });
    if (isSelfSigned) replaceFile(certFile, renewed.cert);
    else replaceCertificate(certFile, { before, renewed });
    print(`${certFile}: ${describeValidity(renewed.cert)}`);
  });
}

function revokeCommand(): Command {
  return new Command("revoke")
    .summary("revoke certificates")
    .description(
      "Adds certificates to the revocation list revoked.crl in the CA's directory. Members that are configured " +
        "with this list reject the revoked certificates and close connections that use them. Without arguments, " +
        "creates an empty list. Configure members with the empty list so that you can later revoke a certificate " +
        "without a restart.",
    )
    .argument("[files...]", "certificates, such as certs/alice.crt")
    .option(
      "--serial <list>",
      "comma-separated serial numbers to revoke, if you do not have the certificate files",
      addSerials,
    )
    .option(
      "--dir <directory>",
      "directory that contains the CA (default: the first certificate's directory, or certs)",
    )
    .action((files: readonly string[], { dir, serial }: RevokeFlags) => revoke(files, { dir, serial }));
}

interface RevokeFlags {
  readonly dir?: string | undefined;
  readonly serial?: readonly string[] | undefined;
}

async function revoke(files: readonly string[], { dir, serial = [] }: RevokeFlags): Promise<void> {
  const directory = dir ?? (files[0] === undefined ? "certs" : path.dirname(files[0]));
  const authority = readAuthority(directory);
  const serialNumbers = [...serial];
  for (const file of files)
    serialNumbers.push(...(await withFileContext(file, () => serialNumbersOf(file, authority))));
  const listFile = revocationListFile(directory);
  const count = await withFileContext(listFile, () => extendRevocationList(listFile, { authority, serialNumbers }));
  for (const name of [...files, ...serial]) print(`${name}: revoked`);
  print(`${listFile}: lists ${count} ${count === 1 ? "certificate" : "certificates"}`);
  print(`\nCopy ${listFile} to all members. They use it within 10 seconds if they run with these flags:`);
  print(`  ${shellWords(["--client-crl-file", listFile, "--peer-crl-file", listFile])}`);
}

function showCommand(): Command {
  return new Command("show")
    .summary("show the details of certificates")
    .description("Prints the names, purpose, expiry date and serial number of each certificate.")
    .argument("<files...>", "certificates in PEM format")
    .addHelpText(
      "after",
      "\nExit status: 0 all certificates are valid, 1 a certificate has expired, 2 a file cannot be read",
    )
    .action((files: readonly string[]) => show(files));
}

async function show(files: readonly string[]): Promise<void> {
  continueWhenOutputIsClosed();
  for (const file of files) {
    for (const facts of await withFileContext(file, () => readCertificateInfo(readPemFile(file)))) {
      writeStdout(describeCertificate(file, facts));
      if (isExpired(facts)) process.exitCode = 1;
    }
  }
}

function withDays(command: Command, defaultText: string): Command {
  const description = `how long the certificate is valid (default: ${defaultText})`;
  return command.option("--days <days>", description, integer({ from: 1, to: 36_500 }));
}

/** Runs `action`, and puts the file's name before the message of a CertificateError. */
async function withFileContext<T>(file: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw error instanceof CertificateError ? new ConfigError(`${file}: ${error.message}`) : error;
  }
}

function print(line: string): void {
  writeStdout(`${line}\n`);
}

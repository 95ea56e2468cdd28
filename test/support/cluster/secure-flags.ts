// Creates the certificates and flags for a test cluster with mutual TLS for both peers and clients.
import path from "node:path";
import { createAuthority, issueCertificate, writeCredentials } from "../../../src/server/certificates/index.ts";
import type { CallerCertificates } from "../wire/certificates.ts";

/**
 * Makes certificates in `directory`: one for each member's hosts, and one for the user root. Returns each member's
 * flags.
 */
export async function secureFlags(
  directory: string,
  hostsOfMembers: readonly (readonly string[])[],
): Promise<{ readonly flags: readonly (readonly string[])[]; readonly root: CallerCertificates }> {
  const file = (name: string): string => path.join(directory, "certificates", name);
  const authority = await createAuthority();
  writeCredentials(authority, { certFile: file("ca.crt"), keyFile: file("ca.key") });
  const flags = await Promise.all(
    hostsOfMembers.map(async (hosts, index) => {
      const [certFile, keyFile] = [file(`m${index + 1}.crt`), file(`m${index + 1}.key`)];
      writeCredentials(await issueCertificate(authority, { name: "member", hosts }), { certFile, keyFile });
      return ["", "peer-"].flatMap((side) => [
        ...[`--${side}cert-file`, certFile, `--${side}key-file`, keyFile],
        ...[`--${side}trusted-ca-file`, file("ca.crt"), `--${side}client-cert-auth`],
      ]);
    }),
  );
  const { cert, key } = await issueCertificate(authority, { name: "root" });
  return { flags, root: { ca: authority.cert, cert, key } };
}

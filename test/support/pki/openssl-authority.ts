// Certificates from the `openssl` command. It is independent of the code under test, and has features that
// src/server/certificates lacks.
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { temporaryDirectory } from "../temporary-directory.ts";

const CURVE = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];

const CRL_CONFIG =
  "[ca]\ndefault_ca = lists\n[lists]\ndatabase = revoked.txt\ndefault_md = sha256\ndefault_crl_days = 30\n";

export interface TestCertificate {
  readonly certFile: string;
  readonly keyFile: string;
  readonly cert: Buffer;
  readonly key: Buffer;
}

export interface CertificateNames {
  /** The subject alternative names, in OpenSSL's syntax. Defaults to 127.0.0.1 and localhost. */
  readonly san?: string;
  readonly days?: number;
  /** Default: a random one. */
  readonly serial?: string;
}

/** A CA in a temporary directory. */
export class TestAuthority {
  readonly directory = temporaryDirectory();
  readonly caFile: string;

  constructor(name = "test CA") {
    this.#openssl(
      "req",
      "-x509",
      ...CURVE,
      "-keyout",
      "ca.key",
      "-out",
      "ca.pem",
      "-days",
      "90",
      "-subj",
      `/CN=${name}`,
    );
    this.caFile = this.file("ca.pem");
    writeFileSync(this.file("crl.cnf"), CRL_CONFIG);
  }

  /** Creates an intermediate CA signed by this one. With "CA:false", its certificate is not valid for a CA. */
  intermediate(constraints = "CA:true"): TestAuthority {
    const signed = this.issue("intermediate", { san: `DNS:none\nbasicConstraints=critical,${constraints}` });
    const authority = new TestAuthority();
    copyFileSync(signed.certFile, authority.file("ca.pem"));
    copyFileSync(signed.keyFile, authority.file("ca.key"));
    return authority;
  }

  get ca(): Buffer {
    return readFileSync(this.caFile);
  }

  file(name: string): string {
    return path.join(this.directory, name);
  }

  /** Overwrites an earlier certificate of this name. */
  issue(
    name: string,
    { san = "IP:127.0.0.1,DNS:localhost", days = 60, serial }: CertificateNames = {},
  ): TestCertificate {
    const [certFile, keyFile] = [this.file(`${name}.pem`), this.file(`${name}.key`)];
    writeFileSync(this.file("san.cnf"), san === "" ? "" : `subjectAltName=${san}`);
    this.#openssl("req", ...CURVE, "-keyout", keyFile, "-out", "request.pem", "-subj", `/CN=${name}`);
    this.#openssl(
      ...["x509", "-req", "-in", "request.pem", "-CA", "ca.pem", "-CAkey", "ca.key"],
      ...(serial === undefined ? ["-CAcreateserial"] : ["-set_serial", serial]),
      ...["-days", String(days), "-extfile", "san.cnf", "-out", certFile],
    );
    return { certFile, keyFile, cert: readFileSync(certFile), key: readFileSync(keyFile) };
  }

  /** Writes a revocation list with these certificates, and returns its path. */
  revoke(...certificates: readonly TestCertificate[]): string {
    const rows = certificates.map(({ cert }) => {
      const { serialNumber, subject } = new X509Certificate(cert);
      return `R\t360101000000Z\t260101000000Z\t${serialNumber}\tunknown\t/${subject}\n`;
    });
    writeFileSync(this.file("revoked.txt"), rows.join(""));
    this.#openssl("ca", "-gencrl", "-config", "crl.cnf", "-keyfile", "ca.key", "-cert", "ca.pem", "-out", "crl.pem");
    return this.file("crl.pem");
  }

  #openssl(...words: readonly string[]): void {
    execFileSync("openssl", words, { cwd: this.directory, stdio: "pipe" });
  }
}

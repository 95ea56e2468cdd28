// Generates a PKI from a seed: CAs, the certificates that they sign, a revocation list, allowed names, and the
// formatting of the PEM files.
//
// The seed determines everything except the keys. Most certificates are ordinary or have one unusual property, so that
// both acceptance and rejection are common.
import type { KeyObject } from "node:crypto";
import { Prng } from "../../../src/base/index.ts";
import { NULL, octets, oid, sequence, value } from "../../support/pki/der-writer.ts";
import {
  extension,
  type Issued,
  issue,
  issueCa,
  issueLeaf,
  type KeyType,
  newKey,
  type Profile,
  REQUIRES_POLICY,
} from "../../support/pki/issuer.ts";
import { PEM_STYLES, type PemStyle } from "../../support/pki/pem-styles.ts";

/** A certificate, and how it is presented. */
export interface Offer {
  readonly leaf: Issued;
  /** The CAs above the leaf, up to the root. */
  readonly issuers: readonly Issued[];
  /** The chain that is sent after the leaf. */
  readonly sent: readonly Issued[];
  /** The host name that clients connect to when this is a server certificate. */
  readonly host: "127.0.0.1" | "localhost";
  readonly tlsVersion: "TLSv1.2" | "TLSv1.3";
  /** Descriptions of the certificate's properties, for failure reports. */
  readonly traits: readonly string[];
}

export interface Pki {
  /** The contents of the trusted CA file. */
  readonly trusted: readonly Issued[];
  /** The certificate of the members under test, which is always valid. */
  readonly member: Issued;
  readonly offers: readonly Offer[];
  readonly revocations: { readonly issuer: Issued; readonly serials: readonly bigint[] } | undefined;
  readonly allowed: { readonly kind: "cn" | "hostname"; readonly name: string } | undefined;
  readonly style: PemStyle;
}

/** A CA followed by its issuers, up to the root. */
interface Lineage {
  readonly cas: readonly Issued[];
  readonly traits: readonly string[];
}

type Trait = (random: Prng, issuer: Issued | undefined) => Partial<Profile>;

const OFFERS = 20;
const ALLOWED_HOSTS = ["db-0.db", "db-0.db.example.test", "DB-0.db.example.test.", "127.0.0.1", "::1"];
const CA_NAMES = ["Example Corp", "ca", "etcd-ca", "Keelson CA", "M\u00fcller, S\u00f6hne & Co", "x".repeat(64)];
const KEY_TYPES: readonly KeyType[] = ["P-256", "P-256", "P-384", "P-521", "ed25519", "rsa-2048"];
const POLICY = extension("2.5.29.32", sequence(sequence(oid("1.2.3.4"))));
const ANY_POLICY = extension("2.5.29.32", sequence(sequence(oid("2.5.29.32.0"))));
const UNKNOWN = "1.3.6.1.4.1.55555.1";

const COMMON_TRAITS: Readonly<Record<string, Trait>> = {
  expired: () => ({ validity: [-60, -1] }),
  "not yet valid": () => ({ validity: [1, 60] }),
  "valid after 2049": () => ({ validity: [-1, 36_500] }),
  "version 1": () => ({ isVersion1: true }),
  "SHA-1 or SHA-224": (random) => ({ hash: random.pick(["sha1", "sha224"]) }),
  "SHA-384 or SHA-512": (random) => ({ hash: random.pick(["sha384", "sha512"]) }),
  "PSS if RSA": (random) => ({ pssSaltBytes: random.pick([32, 32, 24]) }),
  "short RSA key": () => ({ key: newKey("rsa-1024") }),
  "Ed448 key": () => ({ key: newKey("ed448") }),
  "wrong key identifier": () => ({ keyIds: "wrong" }),
  "odd serial number": (random) => ({ serial: random.pick([0n, -5n, 128n, 2n ** 159n - 1n]) }),
  "extended key usage": (random) => ({
    extendedKeyUsage: random.pick([
      ["serverAuth"],
      ["clientAuth"],
      ["any"],
      ["emailProtection"],
      ["any", "serverAuth"],
    ]),
  }),
  "unknown extension": (random) => ({ extensions: [extension(UNKNOWN, NULL, { isCritical: random.chance(0.5) })] }),
  "a policy": () => ({ extensions: [POLICY] }),
  "issuer's name in another form": (random, issuer) => {
    const name = issuer?.profile.subject;
    if (name === undefined || /[^\w -]/.test(name.commonName)) return {};
    const other = random.chance(0.5) ? { isPrintable: true } : { commonName: name.commonName.toUpperCase() };
    return { issuerName: { ...name, ...other } };
  },
};

const CA_TRAITS: Readonly<Record<string, Trait>> = {
  ...COMMON_TRAITS,
  "no basic constraints": (random) => ({ isCa: undefined, ...(random.chance(0.7) && { keyUsage: ["keyCertSign"] }) }),
  "not a CA": () => ({ isCa: false }),
  "path length": (random) => ({ pathLength: random.pick([0, 0, 1]) }),
  "key usage": (random) => ({ keyUsage: random.pick([["keyCertSign", "cRLSign"], ["digitalSignature"]]) }),
  "permitted names": (random) => ({ permitted: random.pick([["localhost", "db", "example.test"], ["other.test"]]) }),
  "excluded names": (random) => ({ excluded: [random.pick(["localhost", "db-1.db", "db-1.db.example.test"])] }),
  "requires a policy": (random) => ({ extensions: [random.chance(0.5) ? POLICY : ANY_POLICY, REQUIRES_POLICY] }),
};

const LEAF_TRAITS: Readonly<Record<string, Trait>> = {
  ...COMMON_TRAITS,
  "the subject of its CA": (_, issuer) => (issuer === undefined ? {} : { subject: issuer.profile.subject }),
  "a CA itself": () => ({ isCa: true }),
  "secp256k1 key": () => ({ key: newKey("secp256k1") }),
  "no digitalSignature": () => ({ keyUsage: ["keyEncipherment", "dataEncipherment"] }),
  "an extension twice": () => ({ extensions: [extension(UNKNOWN, NULL), extension(UNKNOWN, NULL)] }),
  "Netscape type": (random) => ({
    extensions: [
      extension("2.16.840.1.113730.1.1", value(0x03, Buffer.from([6, 0x40])), { isCritical: random.chance(0.3) }),
    ],
  }),
  "underscore in a PrintableString": () => ({ subject: { commonName: "a_b", isPrintable: true } }),
  "host as common name": (random) => ({ subject: { commonName: random.pick(["localhost", "db-0.db"]) }, hosts: [] }),
  "other hosts": (random) => ({
    hosts: random.pick([
      ["127.0.0.2"],
      ["127.0.0.1"],
      ["localhost"],
      ["LocalHost"],
      ["0000:0000:0000:0000:0000:ffff:7f00:0001"],
      ["spiffe://cluster/member"],
      ["127.0.0.1", "localhost."],
      ["127.0.0.1", "*"],
      ["127.0.0.1", "m\u00fcller.test"],
      [],
    ]),
  }),
};

/** Extra host names. They are always listed together with 127.0.0.1, so that members need no DNS lookup. */
const EXTRA_HOSTS = [
  ...["db-0.db", "*.db", "DB-0.DB", "db-*.db", "*.*", "db-0.*", "*", "db-0.db.", "*.db."],
  ...["db-0.db.example.test", "*.db.example.test", "*.DB.example.test", "*.example.test", "db*.db.example.test"],
  ...["*.*.example.test", "db-0.db.example.test.", "0000:0000:0000:0000:0000:0000:0000:0001"],
];

export function generatePki(seed: number): Pki {
  const generator = new Generator(seed);
  return generator.pki();
}

/** RSA keys are slow to generate, so all seeds share this pool. */
const rsaKeys: KeyObject[] = [];

class Generator {
  readonly #random: Prng;
  readonly #seed: number;
  /** The next serial number of each CA. All CAs start at the same number, as in a typical OpenSSL setup. */
  readonly #serials = new Map<Issued | undefined, bigint>();
  #rsaKeysUsed = 0;

  constructor(seed: number) {
    this.#random = new Prng(`certificates/${seed}`);
    this.#seed = seed;
  }

  pki(): Pki {
    const random = this.#random;
    const own = this.#sizedCa();
    const names = random.shuffle(CA_NAMES).slice(0, random.pick([1, 2, 4]));
    const families = Array.from({ length: 4 }, () => this.#family(random.pick(names)));
    const lineages = [{ cas: [own], traits: [] }, ...families.flat()];
    const allowed = this.#allowed();
    const offers = Array.from({ length: OFFERS }, (_, at) => this.#offer(`leaf-${at}`, lineages, allowed));
    const pinned = offers.filter(
      ({ leaf, issuers }) => isLoadable(leaf) && random.chance(issuers.length === 0 ? 0.7 : 0.03),
    );
    const trusted = [own, ...families.flatMap((family) => this.#trustedOf(family)), ...pinned.map(({ leaf }) => leaf)];
    return {
      trusted: random.shuffle(trusted),
      member: issueLeaf("member", { serial: 999n }, own),
      offers,
      revocations: random.chance(0.5) ? this.#revocations(lineages) : undefined,
      allowed,
      style: random.pick(PEM_STYLES),
    };
  }

  /** Pads the CA certificate so that 48 consecutive seeds cover every length of the last base64 line. */
  #sizedCa(): Issued {
    const key = newKey("ed25519");
    for (let padding = 0; ; padding++) {
      const ca = issueCa("members", { key, extensions: [extension(UNKNOWN, octets(Buffer.alloc(padding)))] });
      if (ca.der.length % 48 === this.#seed % 48) return ca;
    }
  }

  /** A root, and up to two levels of intermediate CAs. */
  #family(rootName: string): readonly Lineage[] {
    const lineages: Lineage[] = [];
    const levels = this.#random.pick([1, 1, 2, 2, 3]);
    for (let level = 0; level < levels; level++) {
      const { cas = [], traits = [] } = lineages.at(-1) ?? {};
      const commonName = level === 0 || this.#random.chance(0.1) ? rootName : `issuing ${level}`;
      const own = this.#traits(CA_TRAITS, this.#random.chance(0.3) ? 1 : 0);
      const ca = this.#issue({ subject: { commonName }, isCa: true }, own, cas[0]);
      lineages.push({ cas: [ca, ...cas], traits: [...traits, ...own.map(([name]) => `CA ${level}: ${name}`)] });
    }
    return lineages;
  }

  #trustedOf(family: readonly Lineage[]): readonly Issued[] {
    const cas = family.at(-1)?.cas ?? [];
    return this.#random.pick([
      cas.slice(-1),
      cas.slice(-1),
      cas.slice(-1),
      cas,
      cas,
      cas.slice(0, 1),
      cas.slice(1),
      [],
    ]);
  }

  #offer(commonName: string, lineages: readonly Lineage[], allowed: Pki["allowed"]): Offer {
    const random = this.#random;
    const { cas, traits } = random.chance(0.05) ? { cas: [], traits: ["self-signed"] } : random.pick(lineages);
    const own = this.#traits(LEAF_TRAITS, random.pick([0, 1, 1, 1, 2]));
    const isAllowed = random.chance(0.7);
    const extra = random.shuffle(EXTRA_HOSTS).slice(0, allowed?.kind === "hostname" ? 3 : 1);
    const profile: Profile = {
      subject:
        allowed?.kind === "cn" && isAllowed ? { commonName: allowed.name, organization: commonName } : { commonName },
      hosts: ["127.0.0.1", "localhost", ...extra],
      ...(random.chance(0.6) && { extendedKeyUsage: ["serverAuth", "clientAuth"] }),
      ...(random.chance(0.5) && { keyUsage: ["digitalSignature", "keyEncipherment"], isCa: false }),
    };
    const leaf = this.#issue(profile, own, cas[0]);
    const [chain, sent] = random.pick<readonly [string, readonly Issued[]]>([
      ["intermediates", cas.slice(0, -1)],
      ["intermediates", cas.slice(0, -1)],
      ["whole chain", cas],
      ["reversed chain", cas.toReversed()],
      ["foreign CAs, too", random.shuffle([...cas, ...random.pick(lineages).cas])],
      ["no chain", []],
    ]);
    const host = random.pick(["127.0.0.1", "localhost"] as const);
    // In TLS 1.3, OpenSSL withholds a certificate whose signature Go hasn't announced, and etcd would never see it.
    const isUnannounced = leaf.profile.hash === "sha224" || (cas[0] ?? leaf).privateKey.asymmetricKeyType === "ed448";
    const tlsVersion = isUnannounced || leaf.serial % 4n === 0n ? "TLSv1.2" : "TLSv1.3";
    const all = [...traits, ...own.map(([name]) => name), `sends ${chain}`, tlsVersion];
    return { leaf, issuers: cas, sent, host, tlsVersion, traits: all };
  }

  #traits(table: Readonly<Record<string, Trait>>, count: number): readonly (readonly [string, Trait])[] {
    return this.#random.shuffle(Object.entries(table)).slice(0, count);
  }

  #issue(base: Profile, traits: readonly (readonly [string, Trait])[], issuer: Issued | undefined): Issued {
    const serial = this.#serials.get(issuer) ?? 0x1000n;
    this.#serials.set(issuer, serial + 1n);
    const keyIds = this.#random.chance(0.6) ? "right" : "none";
    const profile: Profile = { ...base, serial, keyIds, key: this.#key() };
    for (const [, trait] of traits) Object.assign(profile, trait(this.#random, issuer));
    return issue(profile, issuer);
  }

  #key(): KeyObject {
    const type = this.#random.pick(KEY_TYPES);
    if (type !== "rsa-2048") return newKey(type);
    const key = rsaKeys[this.#rsaKeysUsed] ?? newKey(type);
    rsaKeys[this.#rsaKeysUsed++] = key;
    return key;
  }

  #allowed(): Pki["allowed"] {
    const host = { kind: "hostname", name: this.#random.pick(ALLOWED_HOSTS) } as const;
    return this.#random.chance(0.5) ? this.#random.pick([{ kind: "cn", name: "member" }, host, host]) : undefined;
  }

  #revocations(lineages: readonly Lineage[]): Pki["revocations"] {
    const [issuer] = this.#random.pick(lineages).cas;
    const serials = [0x1000n, 0x1001n, 0x1002n, 0x1003n, 5n, 128n, 2n ** 159n - 1n].filter(() =>
      this.#random.chance(0.3),
    );
    return issuer && { issuer, serials };
  }
}

/** etcd doesn't start if Go can't parse a certificate in its CA file. */
function isLoadable({ profile: { subject, hosts = [], extensions = [] }, privateKey }: Issued): boolean {
  const isOnOtherCurve = privateKey.asymmetricKeyDetails?.namedCurve === "secp256k1";
  return !isOnOtherCurve && !subject.isPrintable && extensions.length < 2 && !/[^ -~]/.test(hosts.join());
}

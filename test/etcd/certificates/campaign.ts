// Presents generated certificates to etcd and Keelson, and compares which ones each accepts.
import { existsSync } from "node:fs";
import path from "node:path";
import { ETCD_35, etcdVersion } from "../../support/system-programs.ts";
import { STATED_DIFFERENCES } from "./differences.ts";
import { generatePki, type Offer, type Pki } from "./generate.ts";
import { askAcceptingMember, type Outcome, offerTo, ROLES, type Role } from "./verifiers.ts";

export interface CampaignOptions {
  readonly seeds: readonly number[];
  readonly onFailure?: (report: string) => void;
}

export interface CampaignResult {
  /** How often each kind of result occurred. */
  readonly counts: ReadonlyMap<string, number>;
  readonly failures: readonly string[];
  readonly summary: string;
}

/** The result of presenting one certificate in one role. */
interface Comparison {
  readonly offer: Offer;
  readonly kind: string;
  /** Describes the mismatch. Undefined if the result is as expected. */
  readonly failure?: string;
}

/** Which implementations accepted a certificate. */
interface Admissions {
  readonly etcd: boolean;
  readonly keelson: boolean;
  /** etcd admits the same certificate if the caller leaves out the CAs that are in the member's CA file. */
  readonly etcdWithoutTrusted: boolean;
}

const RUNS_MAX = 4;

export async function runCampaign({ seeds, onFailure }: CampaignOptions): Promise<CampaignResult> {
  if (existsSync(ETCD_35)) process.env["PATH"] = [ETCD_35, process.env["PATH"]].join(path.delimiter);
  const counts = new Map<string, number>();
  const failures: string[] = [];
  for (const seed of seeds) {
    for (const { kind, failure } of await compareSeed(seed)) {
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      if (failure === undefined) continue;
      const report = `seed ${seed}: ${failure}\n  replay: node test/etcd/certificates.ts --seeds ${seed}`;
      failures.push(report);
      onFailure?.(report);
    }
  }
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0);
  const lines = [...counts]
    .sort((one, other) => other[1] - one[1])
    .map(([kind, count]) => `${String(count).padStart(7)}  ${kind}`);
  const summary = [`${seeds.length} PKIs, ${total} comparisons with etcd ${etcdVersion()}`, ...lines].join("\n");
  return { counts, failures, summary };
}

/**
 * On a busy machine, a member may drop a connection that it would have accepted, but it never accepts one by accident.
 * Certificates with an unexpected result are therefore retried, and count as accepted if any run accepts them.
 */
async function compareSeed(seed: number): Promise<readonly Comparison[]> {
  const pki = generatePki(seed);
  const runs = [await runAll(pki)];
  for (;;) {
    const comparisons = compareAll(pki, runs);
    const offers = [...new Set(comparisons.flatMap(({ offer, failure }) => (failure === undefined ? [] : [offer])))];
    if (offers.length === 0 || runs.length === RUNS_MAX) return comparisons;
    runs.push(await runAll({ ...pki, offers }));
  }
}

type Run = Pick<Pki, "offers"> & { readonly [Verifier in keyof Admissions]?: Outcome | undefined };

async function runAll(pki: Pki): Promise<Run> {
  const [etcd, keelson] = await Promise.all([offerTo("etcd", pki), offerTo("keelson", pki)]);
  const isStricter = keelson.client.some((isAdmitted, at) => isAdmitted && !etcd.client[at]);
  return {
    offers: pki.offers,
    etcd,
    keelson,
    etcdWithoutTrusted: isStricter && pki.revocations ? await askWithoutTrusted(pki) : undefined,
  };
}

/**
 * etcd rejects a caller that sends a CA with the serial number of a revoked certificate, even one that another CA
 * revoked. If that CA is in the member's CA file, the caller is accepted when it omits it. So etcd does trust this
 * identity.
 */
async function askWithoutTrusted(pki: Pki): Promise<Outcome> {
  const isCollision = (ca: Offer["leaf"]): boolean =>
    pki.trusted.includes(ca) && pki.revocations?.serials.includes(ca.serial < 0n ? -ca.serial : ca.serial) === true;
  const offers = pki.offers.map((offer) => ({ ...offer, sent: offer.sent.filter((ca) => !isCollision(ca)) }));
  const { clients, peers } = await askAcceptingMember("etcd", { ...pki, offers });
  return { client: clients, server: [], "calling peer": peers, "called peer": [] };
}

function compareAll(pki: Pki, runs: readonly Run[]): readonly Comparison[] {
  return pki.offers.flatMap((offer, at) =>
    ROLES.map((role) => {
      const by = (verifier: keyof Admissions): boolean =>
        runs.some((run) => run[verifier]?.[role][run.offers.indexOf(offer)]);
      const admissions = {
        etcd: by("etcd"),
        keelson: by("keelson"),
        etcdWithoutTrusted: by("etcdWithoutTrusted"),
      };
      const { kind, isRight } = classify(admissions, { offer, role, pki });
      return isRight
        ? { offer, kind }
        : { offer, kind, failure: `offer ${at} as ${role}: ${kind}\n  ${describe(offer, pki)}` };
    }),
  );
}

function classify(
  { etcd, keelson, etcdWithoutTrusted }: Admissions,
  { offer, role, pki }: { readonly offer: Offer; readonly role: Role; readonly pki: Pki },
): { readonly kind: string; readonly isRight: boolean } {
  const right = (kind: string) => ({ kind, isRight: true });
  const wrong = (kind: string) => ({ kind: `WRONG: ${kind}`, isRight: false });
  if (keelson) {
    if (etcd) return right("both admit");
    if (etcdWithoutTrusted)
      return right("both admit, etcd only if a trusted CA with a listed serial number isn't sent");
    return wrong("only Keelson admits");
  }
  if (!etcd) return right("both refuse");
  const stated = STATED_DIFFERENCES.find(({ appliesTo }) => appliesTo(offer, role, pki));
  return stated === undefined ? wrong("only etcd admits") : right(`only etcd admits: ${stated.name} (${stated.why})`);
}

function describe({ leaf, host, traits }: Offer, { allowed, revocations, style }: Pki): string {
  const flags = [allowed && `allowed ${allowed.kind} ${allowed.name}`, revocations && "a revocation list", style.name];
  return [...traits, `for ${leaf.profile.hosts?.join(" ")}`, `called at ${host}`, ...flags].filter(Boolean).join("; ");
}

// The certificates of --auto-tls and --peer-auto-tls. As in etcd, they are stored in the data directory. A member
// regenerates a certificate that is corrupt or about to expire, both at startup and while it runs.

import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import type { EventLog } from "../../db/member/index.ts";
import { inheritOwner } from "../../platform/files/index.ts";
import { type CertifiedKey, DAY_MS, hostsOf, isHost, selfSigned } from "../certificates/index.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { KeyPairFiles, TlsSettings } from "../config/tls-flags.ts";
import { expiryOfKeyPair } from "./tls-context.ts";

/** A certificate is renewed when it has no more than this many days left. */
const LEFT_DAYS_MIN = 90;

/** Is notified when a certificate is replaced. */
export interface RenewalReport {
  readonly log: Pick<EventLog, "info" | "warn">;
  readonly repaired?: (() => void) | undefined;
}

/** Why a certificate must be created. */
type RenewalReason = { readonly type: "missing" | "expiring" } | { readonly type: "damaged"; readonly problem: string };

/**
 * Returns the settings with a self-signed certificate, which is generated unless a valid one exists. Settings that
 * don't enable self-signing are returned unchanged. Rejects with a system error if there is no usable certificate and
 * none can be written.
 */
export async function ensureSelfSigned(
  settings: TlsSettings,
  config: ServerConfig,
  { log, repaired }: RenewalReport,
): Promise<TlsSettings> {
  if (settings.selfSigned === undefined) return settings;
  const directory = path.resolve(config.dataDir, "fixtures", settings.side);
  const certificate = { certFile: path.join(directory, "cert.pem"), keyFile: path.join(directory, "key.pem") };
  const reason = await renewalReasonOf(certificate);
  if (reason === undefined) return { ...settings, certificate };
  const days = 365 * settings.selfSigned.years;
  const created = await selfSigned({ name: config.name.slice(0, 64), hosts: hosts(settings, config), days });
  const file = certificate.certFile;
  try {
    await replaceKeyPair(certificate, created);
  } catch (error) {
    if (reason.type !== "expiring") throw error;
    log.warn({ file, error: messageOf(error) }, "cannot renew the self-signed certificate; the old one stays in use");
    return { ...settings, certificate };
  }
  if (reason.type === "damaged") log.warn({ problem: reason.problem }, "regenerated the self-signed certificate");
  if (reason.type === "expiring") log.info({ file }, "renewed the self-signed certificate");
  if (reason.type !== "missing") repaired?.();
  return { ...settings, certificate };
}

async function renewalReasonOf(pair: KeyPairFiles): Promise<RenewalReason | undefined> {
  const files = new Map<string, Buffer>();
  for (const file of [pair.certFile, pair.keyFile]) {
    try {
      files.set(file, await readFile(file));
    } catch (error) {
      // Any other failure says nothing about the file. The code that loads it reports that.
      if (Object(error).code !== "ENOENT") return undefined;
    }
  }
  if (files.size < 2) return { type: "missing" };
  try {
    return expiryOfKeyPair(pair, files) - Date.now() > LEFT_DAYS_MIN * DAY_MS ? undefined : { type: "expiring" };
  } catch (error) {
    return { type: "damaged", problem: messageOf(error) };
  }
}

/**
 * Both files are complete before either is replaced, so a full disk leaves the old pair. A crash between the renames
 * leaves a key that doesn't match the certificate, so the pair is regenerated.
 */
async function replaceKeyPair({ certFile, keyFile }: KeyPairFiles, { cert, key }: CertifiedKey): Promise<void> {
  const directory = path.dirname(certFile);
  for (const each of [path.dirname(directory), directory])
    if ((await mkdir(each, { recursive: true })) !== undefined) await inheritOwner(each);
  await writeFile(`${keyFile}.new`, key, { mode: 0o600, flush: true });
  await writeFile(`${certFile}.new`, cert, { mode: 0o644, flush: true });
  for (const file of [keyFile, certFile]) await inheritOwner(`${file}.new`);
  for (const file of [keyFile, certFile]) await rename(`${file}.new`, file);
}

/** The hosts at which others reach this member. */
function hosts({ side }: TlsSettings, config: ServerConfig): readonly string[] {
  const [listening, advertised] =
    side === "client"
      ? [config.listenClientUrls, config.advertiseClientUrls]
      : [config.listenPeerUrls, config.initialAdvertisePeerUrls];
  return hostsOf([...listening.map(({ url }) => url), ...advertised]).filter(isHost);
}

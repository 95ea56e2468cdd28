import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { pino } from "pino";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { DAY_MS } from "../certificates/index.ts";
import { loadConfig } from "../config/server-config.ts";
import { Security } from "./security.ts";
import { ensureSelfSigned } from "./self-signed.ts";

test("--auto-tls creates a certificate for this member's addresses, and keeps it while it is valid", async () => {
  const dataDir = temporaryDirectory();
  const certificateOf = async (...flags: string[]): Promise<X509Certificate | undefined> => {
    const words = [`--data-dir=${dataDir}`, "--listen-client-urls=https://10.0.0.1:2379", ...flags];
    const { config } = loadConfig([...words, "--advertise-client-urls=https://db.example:2379"], {});
    const { certificate } = await ensureSelfSigned(config.security.clients, config, { log: pino({ enabled: false }) });
    if (certificate === undefined) return undefined;
    assert.equal(statSync(certificate.keyFile).mode & 0o777, 0o600);
    return new X509Certificate(readFileSync(certificate.certFile));
  };
  assert.equal(await certificateOf(), undefined);
  const first = await certificateOf("--auto-tls", "--self-signed-cert-validity=2");
  assert.ok(first?.checkIP("10.0.0.1") !== undefined && first.checkHost("db.example") !== undefined);
  assert.equal(Math.round((first.validToDate.getTime() - Date.now()) / 86_400_000), 730);
  assert.equal((await certificateOf("--auto-tls"))?.fingerprint256, first.fingerprint256);
});

/** Sets up a member with --peer-auto-tls. `repairs` counts the regenerated certificates. */
function peerSide() {
  const dataDir = temporaryDirectory();
  const urls = ["listen-peer-urls", "initial-advertise-peer-urls"].map((flag) => `--${flag}=https://127.0.0.1:2380`);
  const { config } = loadConfig([`--data-dir=${dataDir}`, "--peer-auto-tls", ...urls], {});
  const side = {
    certFile: `${dataDir}/fixtures/peer/cert.pem`,
    keyFile: `${dataDir}/fixtures/peer/key.pem`,
    repairs: 0,
    open: (): Promise<Security> => Security.open(config, pino({ enabled: false }), () => side.repairs++),
    start: async (): Promise<void> => (await side.open()).close(),
  };
  return side;
}

test("a corrupt self-signed certificate or key is regenerated, and counted as a repair", async () => {
  const [side, other] = [peerSide(), peerSide()];
  await Promise.all([side.start(), other.start()]);
  const damages = [
    () => writeFileSync(side.certFile, ""),
    () => writeFileSync(side.keyFile, Buffer.alloc(300)),
    () => writeFileSync(side.certFile, readFileSync(side.certFile).subarray(0, 200)),
    () => writeFileSync(side.keyFile, readFileSync(other.keyFile)),
  ];
  for (const [earlier, damage] of damages.entries()) {
    assert.equal(side.repairs, earlier);
    damage();
    await side.start();
  }
  await side.start();
  assert.equal(side.repairs, damages.length);
});

test("a running member renews its certificate before it expires", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const side = peerSide();
  const security = await side.open();
  t.after(() => security.close());
  const leftDays = (): number => Math.round(((security.expiries[0]?.expiresMs ?? 0) - Date.now()) / DAY_MS);
  const later = Date.now() + 276 * DAY_MS;
  t.mock.method(Date, "now", () => later);
  assert.equal(leftDays(), 89);
  t.mock.timers.tick(3_600_000);
  while (leftDays() < 90) {
    await delay(10);
    t.mock.timers.tick(5000); // a poll of the files
  }
  assert.deepEqual([leftDays() > 360, side.repairs], [true, 1]);
});

test("a certificate that can't be renewed stays in use", async (t) => {
  const side = peerSide();
  await side.start();
  const before = readFileSync(side.certFile);
  mkdirSync(`${side.certFile}.new`);
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 300 * DAY_MS });
  await side.start();
  assert.deepEqual([readFileSync(side.certFile), side.repairs], [before, 0]);
});

// Checks out release 915ba75 and patches the bugs that make it reject certificates that its own rules allow.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { checkOut } from "../../releases/releases.ts";

const REPAIRS = [
  // A PEM line wrapping bug causes CAs of certain lengths (one in sixteen) to be ignored.
  ["tls-context.ts", "/.{64}/g", "/.{64}(?=.)/g"],
  // A CA is treated as revoked if another certificate with the same serial number is revoked.
  ["tls-context.ts", "chainOf(certificate).find(", "[certificate].find("],
  // IPv4-mapped IPv6 addresses in a certificate are not recognized.
  [
    "caller-address.ts",
    "addresses.includes(address)",
    'addresses.some((one) => [address, "::ffff:7f00:1"].includes(one))',
  ],
] as const;

export function checkOutPatched(): string {
  const checkout = checkOut("915ba75");
  for (const [name, fault, repair] of REPAIRS) {
    const file = path.join(checkout, "src/server/tls", name);
    const source = readFileSync(file, "utf8");
    assert.ok(source.includes(fault), fault);
    writeFileSync(file, source.replace(fault, repair));
  }
  return checkout;
}

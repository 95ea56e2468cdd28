// etcd's --feature-gates: NAME=true or NAME=false, separated by commas. Only SetMemberLocalAddr has an effect.
import { isIP } from "node:net";
import { quoted } from "./setting.ts";
import { type ParsedUrl, parseBool } from "./values.ts";

const LOOPBACK_OR_ANY = /^(?:127\..*|0\.0\.0\.0|::1?)$/;

interface FeatureGates {
  /** The source address of connections to peers. If it is undefined, the system chooses. */
  readonly peerLocalAddress: string | undefined;
  readonly warnings: readonly string[];
}

/** Parses --feature-gates. As in etcd, the source address is the first non-loopback IP address in `peerUrls`. */
export function readFeatureGates(text: string, peerUrls: readonly ParsedUrl[]): FeatureGates {
  const warnings: string[] = [];
  let setsLocalAddress = false;
  for (const gate of text.replaceAll(/\s/g, "").split(",").filter(Boolean)) {
    const isOn = parseBool(/^SetMemberLocalAddr=(.*)$/.exec(gate)?.[1] ?? "");
    if (isOn !== undefined) setsLocalAddress = isOn;
    else
      warnings.push(
        `--feature-gates is ignored for ${quoted(gate)}: the only gate is SetMemberLocalAddr=true or false`,
      );
  }
  if (!setsLocalAddress) return { peerLocalAddress: undefined, warnings };
  const peerLocalAddress = peerUrls.find(({ host }) => isIP(host) !== 0 && !LOOPBACK_OR_ANY.test(host))?.host;
  if (peerLocalAddress === undefined)
    warnings.push("SetMemberLocalAddr has no effect: --initial-advertise-peer-urls has no non-loopback IP address");
  return { peerLocalAddress, warnings };
}

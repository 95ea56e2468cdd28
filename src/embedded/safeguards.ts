// Rejects options of `open` that are valid, but would lose or expose the data. They typically result from an unset
// environment variable. None of this applies under `keelson/testing`, where no member runs.
import { isOn } from "../client/internal/index.ts";
import { checkBuildDirectory } from "./build-directory.ts";
import { invalid, isOption, type OpenOptions } from "./options.ts";
import type { Launch } from "./protocol.ts";

const LOCAL_URL = /^(unixs?:|https?:\/\/(localhost|127(\.\d+){3}|\[::1\]):)/i;
/** `peer-auto-tls` does not count, because self-signed certificates authenticate no one. */
const AUTHENTICATING_FLAGS = ["peer-secret-file", "peer-trusted-ca-file"];

/** Throws TypeError. `launch` must be the result of `prepareLaunch(options)`. */
export function checkSafeguards(options: OpenOptions<string | URL>, launch: Launch): void {
  if (launch.isTemporary) checkIsMeantToBeTemporary(options);
  if (typeof options.dir === "string") checkBuildDirectory(options.dir);
  if (!isOn(options.insecure)) checkPeerPort(launch);
}

function checkIsMeantToBeTemporary(options: OpenOptions<string | URL>): void {
  // An unknown option gets this far only without a value, as in `{ dataDir: process.env.DATA_DIR }`.
  const unset = Object.keys(options).find((name) => name === "dir" || !isOption(name));
  if (unset === undefined) return;
  throw invalid(
    `${unset} has no value, so the data would be deleted on close; pass a path as dir, or omit ${unset} for a temporary database`,
  );
}

function checkPeerPort({ flags }: Launch): void {
  const flagValue = (name: string): string =>
    flags.find((flag) => flag.startsWith(`--${name}=`))?.slice(`--${name}=`.length) ?? "";
  if (AUTHENTICATING_FLAGS.some((name) => flagValue(name) !== "")) return;
  const urls = flagValue("listen-peer-urls").split(",");
  const exposed = urls.find((url) => URL.canParse(url) && !LOCAL_URL.test(url.trim()));
  if (exposed === undefined) return;
  throw invalid(
    `anyone who can reach ${exposed} could read and change all data, because neither secret nor tls has a value; pass one of them, or insecure: true`,
  );
}

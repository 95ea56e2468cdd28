// The flags for users' passwords and tokens: etcd's names and meanings.
import { messageOf, parseDurationMs } from "../../base/index.ts";
import { JWT_ALGORITHMS, type JwtOptions, parseJwtKeys } from "../../db/api/index.ts";
import { readCredentialFileSync } from "../../platform/input/index.ts";
import { CertificateError, pemOf, privateKeyIn, publicKeyIn } from "../../platform/pki/index.ts";
import { ServerConfigError } from "./config-error.ts";
import { integerValue, textValue, valueParser } from "./values.ts";

const ALLOWED = `simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m, where METHOD is one of ${JWT_ALGORITHMS.join(" ")}`;

/** `simple`, or the options of `jwt` by name. */
const authTokenValue = () =>
  valueParser<"simple" | ReadonlyMap<string, string>>(ALLOWED, (text) => {
    const [kind, ...options] = text.split(",");
    if (kind === "simple" && options.length === 0) return "simple";
    const optionsByName = new Map(
      options.map((option): [string, string] => [option.split("=")[0] ?? "", option.split("=")[1] ?? ""]),
    );
    const isKnown = [...optionsByName.keys()].every((name) =>
      ["sign-method", "priv-key", "pub-key", "ttl"].includes(name),
    );
    return kind === "jwt" && isKnown && optionsByName.size === options.length ? optionsByName : undefined;
  });

export const AUTH_FLAGS = {
  "auth-token": {
    group: "security",
    value: authTokenValue(),
    default: "simple",
    help: "authentication token type: simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m",
  },
  "auth-token-ttl": {
    group: "security",
    value: integerValue({ from: 0, to: 2 ** 31, unit: "seconds" }),
    default: "0",
    help: "seconds after which an unused simple token expires; default: never",
  },
  "initial-root-password-file": {
    group: "security",
    value: textValue(),
    default: "",
    help: "file with the password of root; a new or restored cluster without users enables authentication before it serves",
  },
  "bcrypt-cost": {
    group: "security",
    value: integerValue({ from: 4, to: 31 }),
    default: "10",
    help: "bcrypt cost for password hashes; each increment doubles the time to check a password",
  },
} as const;

/** Returns the JWT options, or undefined for simple tokens. Throws ServerConfigError if a key is unusable. */
export function jwtOptionsOf(setting: "simple" | ReadonlyMap<string, string>): JwtOptions | undefined {
  if (setting === "simple") return undefined;
  const algorithm = setting.get("sign-method") ?? "";
  const ttlMs = parseDurationMs(setting.get("ttl") ?? "5m");
  const isAlgorithm = JWT_ALGORITHMS.some((known) => known === algorithm);
  if (!isAlgorithm || ttlMs === undefined || ttlMs === 0)
    throw new ServerConfigError(`--auth-token: allowed: ${ALLOWED}`);
  const read = (name: string, parseKey: typeof privateKeyIn): Uint8Array | undefined => {
    const file = setting.get(name);
    if (file === undefined) return undefined;
    // As in etcd, an HMAC secret is used verbatim, including whitespace.
    return algorithm.startsWith("HS") ? readCredentialFileSync(file) : readKey(file, parseKey);
  };
  try {
    const keys = parseJwtKeys(algorithm, {
      privateKey: read("priv-key", privateKeyIn),
      publicKey: read("pub-key", publicKeyIn),
    });
    return { algorithm, ttlSeconds: ttlMs / 1000, ...keys };
  } catch (error) {
    throw new ServerConfigError(`--auth-token: ${messageOf(error)}`);
  }
}

/** The key in a file, as plain PEM. Throws Error with the file's name. */
function readKey(file: string, parseKey: typeof privateKeyIn): Uint8Array {
  try {
    return Buffer.from(pemOf(parseKey(readCredentialFileSync(file))));
  } catch (error) {
    throw error instanceof CertificateError ? new Error(`${file} ${error.message}`) : error;
  }
}

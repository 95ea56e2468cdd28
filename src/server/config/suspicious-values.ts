// Warnings about values that are valid, but probably not what the operator meant. The values keep their meaning.
import { STORE_BYTES_MAX } from "../../db/adapters/index.ts";
import { type FlagValues, isFlagName, isNumeric } from "./flags.ts";
import { quoted, type Setting } from "./setting.ts";

/** Words that look as if they turned a feature on or off. */
const SWITCH_WORD = /^(on|off|yes|no|none|true|false|enabled?|disabled?|0|1)$/i;

/** One warning for each suspicious setting. */
export function suspiciousValues(settings: ReadonlyMap<string, Setting>, values: FlagValues): readonly string[] {
  return [...settings].flatMap(([name, { text, source }]) => {
    const warning = warningAboutText(name, text) ?? warningAboutValue(name, values);
    return warning === undefined ? [] : [`${source} is ${quoted(text)}: ${warning}`];
  });
}

function warningAboutText(name: string, text: string): string | undefined {
  if (isFlagName(name) && isNumeric(name))
    return /^0\d+$/.test(text)
      ? "Keelson reads this as decimal, but etcd reads it as octal; remove the zero"
      : undefined;
  if (name === "access-log" && SWITCH_WORD.test(text))
    return "this is a file name; omit the setting to disable the access log, or write a path, stdout or stderr";
  if (name === "log-outputs" && SWITCH_WORD.test(text))
    return "this is a file name; write a path, stdout or stderr, and use --log-level to log less";
  const isPath = /-(dir|file)$|^(log-outputs|access-log)$/.test(name);
  if (!isPath && name !== "name" && name !== "initial-cluster-token") return undefined;
  const paths = isPath ? text.split(",").map((path) => path.trim()) : [];
  if (paths.some((path) => path.startsWith("~")))
    return "~ is not expanded to a home directory, so the path is relative; write an absolute path";
  // Environment files that were saved on Windows, or that Docker reads, leave these in the value.
  if (text !== text.trim()) return "the white space at its start or end is part of the value; remove it";
  if (/^(["']).*\1$/.test(text)) return "the quotes are part of the value; remove them";
  if (/\$[{(]?[A-Za-z_]/.test(text)) return "variables in a value are not expanded; write the value itself";
  return undefined;
}

function warningAboutValue(name: string, values: FlagValues): string | undefined {
  const quota = values["quota-backend-bytes"];
  if (name === "quota-backend-bytes" && (quota < 0 || quota > STORE_BYTES_MAX))
    return `the store supports at most ${STORE_BYTES_MAX / 1024 ** 3} GiB; set a quota of at most ${STORE_BYTES_MAX}`;
  if (name === "auth-token-ttl" && values["auth-token"] !== "simple")
    return "it is ignored, because it applies to simple tokens; use ttl= in --auth-token=jwt";
  return undefined;
}

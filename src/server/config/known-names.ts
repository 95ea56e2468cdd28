// The known names of settings, and suggestions for unknown ones.
import { similarNames } from "../../base/index.ts";
import { FLAG_NAMES, isFlagName } from "./flags.ts";
import { UNSUPPORTED_FLAGS } from "./unsupported-flags.ts";

/** All supported flags, plus the etcd flags that are recognized but unsupported. */
export const KNOWN_NAMES: readonly string[] = [...FLAG_NAMES, ...UNSUPPORTED_FLAGS.keys()];

/** If more flags than this match, none is suggested. */
const SUGGESTIONS_MAX = 3;

export function isKnownName(name: string): boolean {
  return isFlagName(name) || UNSUPPORTED_FLAGS.has(name);
}

/** The flags that an unknown name may stand for: those with a similar spelling, or else those that contain it. */
export function similarFlags(name: string): readonly string[] {
  const similar = similarNames(name, KNOWN_NAMES);
  if (similar.length > 0) return similar;
  const containing = FLAG_NAMES.filter((known) => known.includes(name));
  return containing.length > SUGGESTIONS_MAX ? [] : containing;
}

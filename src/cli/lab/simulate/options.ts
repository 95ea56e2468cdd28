// Flags of `keelson simulate` and `keelson shrink`.
import { InvalidArgumentError, Option } from "commander";
import type { SeedRange } from "../../../lab/campaign/index.ts";
import type { AnySystemName } from "../../../lab/simulator/index.ts";
import { SYSTEM_NAMES } from "../../../lab/systems/index.ts";

/** The values of --system. */
export type SystemFlag = AnySystemName;

/** The flag that selects the system under test. */
export function systemOption(description: string): Option {
  return new Option("--system <system>", description).choices(SYSTEM_NAMES).default("core");
}

/** Reads "1..1000", or "7" for a single seed; throws InvalidArgumentError saying what is allowed. */
export function parseSeedRange(text: string): SeedRange {
  const match = /^(\d{1,12})(?:\.\.(\d{1,12}))?$/.exec(text);
  if (match === null)
    throw new InvalidArgumentError("Allowed: a range such as 1..1000, or one seed; 12 digits at most.");
  const from = Number(match[1]);
  const to = Number(match[2] ?? match[1]);
  if (from > to) throw new InvalidArgumentError(`The range ends before it begins. Allowed: ${to}..${from}.`);
  return { from, to };
}

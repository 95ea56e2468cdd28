// Parsers of ids and choices in flags and arguments.
import { InvalidArgumentError } from "commander";

/** An id in hexadecimal, as members and leases are printed. */
export function hexId(text: string): bigint {
  if (!/^[0-9a-f]{1,16}$/i.test(text))
    throw new InvalidArgumentError("Allowed: an id in hexadecimal, as `member list` or `lease list` prints it.");
  return BigInt(`0x${text}`);
}

/** Parses a lease ID, which must fit a signed 64-bit integer. */
export function leaseId(text: string): bigint {
  const id = hexId(text);
  if (id > 0x7fff_ffff_ffff_ffffn) throw new InvalidArgumentError("Allowed: a lease's id in hexadecimal.");
  return id;
}

/** One of `allowed`, ignoring case. */
export function oneOf<T extends string>(...allowed: readonly T[]): (text: string) => T {
  return (text) => {
    const found = allowed.find((one) => one === text.toUpperCase());
    if (found === undefined) throw new InvalidArgumentError(`Allowed: ${allowed.join(", ")}.`);
    return found;
  };
}

// The definition of a contender: a holder or waiter of a lock or an election. The client and the web UI share it.
//
// A contender for `name` is a key `name/ID` that is attached to the lease with that id. etcd's clients write the id in
// hexadecimal, and npm's etcd3 in decimal. It is signed in some languages, and unsigned in others. For "users":
//     users/1a        lease 0x1a    a contender
//     users/26        lease 0x1a    a contender
//     users/27        lease 0x1a    data
//     users/27/9c     lease 0x9c    a contender for "users/27"

const ID = /^(-?)([\da-f]+)$/i;

/** Whether the part of a key after `name/` has the form of a lease id. */
export function looksLikeLeaseId(suffix: string): boolean {
  return ID.test(suffix);
}

/** Whether the key `name/suffix`, which is attached to `lease` (0 for none), is a contender for `name`. */
export function isContenderSuffix(suffix: string, lease: bigint): boolean {
  if (lease === 0n) return false;
  const match = ID.exec(suffix);
  if (match === null) return false;
  const [, sign, digits = ""] = match;
  const normalizedId = sign + digits.replace(/^0+/, "").toLowerCase();
  const unsignedLease = BigInt.asUintN(64, lease);
  return [lease, unsignedLease].some((id) => normalizedId === id.toString(16) || normalizedId === id.toString(10));
}

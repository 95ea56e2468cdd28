// Comparisons of permissions, for the commands that grant them.
import { AuthCalls, type Permission } from "../../client/index.ts";
import { errorNameOf, keyRange } from "../../client/internal/index.ts";
import type { Session } from "./session.ts";

export const ALL_KEYS = keyRange("", { fromKey: true });

export function isSameRange(one: Omit<Permission, "type">, other: Omit<Permission, "type">): boolean {
  return Buffer.compare(one.key, other.key) === 0 && Buffer.compare(one.rangeEnd, other.rangeEnd) === 0;
}

/**
 * Whether the role already has this permission for all keys. Only then is an empty prefix accepted, because it usually
 * comes from an unset variable.
 */
export async function hasAllKeys({ connection }: Session, role: string, type: Permission["type"]): Promise<boolean> {
  try {
    const permissions = await new AuthCalls(connection).role(role);
    return permissions.some((existing) => existing.type === type && isSameRange(existing, ALL_KEYS));
  } catch (error) {
    if (errorNameOf(error) === "role-not-found") return false;
    throw error;
  }
}

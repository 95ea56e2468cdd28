// Generates random changes to users, roles and permissions. The compiler checks that every type of change is covered.
import { decodeText } from "../../../base/index.ts";
import { type AuthChange, type AuthState, type KeyPermission, PERMISSION_TYPES, ROOT } from "../../../db/auth/index.ts";
import type { Plain } from "./call.ts";
import { type GeneratorContext, randomRangeEnd, WRITTEN_KEYS } from "./random-requests.ts";

/** The users besides root. The first two are created at the start, with the first two roles. */
export const USER_NAMES = ["bea", "cy", "dé"];
const ROLE_NAMES = ["wide", "narrow", "extra"];
/** The changes that are rejected until the root user exists and has the root role. */
const NEED_ROOT = ["enable", "enable", "rotate-token-key"] as const;

/** The weight and the generator of each type of change. */
export const AUTH_CHANGES: {
  readonly [Type in AuthChange["type"]]: readonly [
    number,
    (context: GeneratorContext) => Plain<AuthChange & { type: Type }>,
  ];
} = {
  enable: [1, (context) => ({ type: "enable", tokenKey: randomSecret(context) })],
  disable: [1, () => ({ type: "disable" })],
  "token-key": [2, (context) => ({ type: "token-key", tokenKey: randomSecret(context) })],
  "rotate-token-key": [2, (context) => ({ type: "rotate-token-key", tokenKey: randomSecret(context) })],
  "user-add": [
    3,
    (context) => ({ type: "user-add", user: randomUser(context), passwordHash: randomPassword(context) }),
  ],
  "user-password": [
    3,
    (context) => ({ type: "user-password", user: randomUser(context), passwordHash: randomPassword(context) }),
  ],
  "user-delete": [3, (context) => ({ type: "user-delete", user: randomUser(context) })],
  "user-grant": [6, (context) => ({ type: "user-grant", user: randomUser(context), role: randomRole(context) })],
  "user-revoke": [3, (context) => ({ type: "user-revoke", user: randomUser(context), role: randomRole(context) })],
  "role-add": [3, (context) => ({ type: "role-add", role: randomRole(context) })],
  "role-delete": [2, (context) => ({ type: "role-delete", role: randomRole(context) })],
  "role-grant": [8, (context) => ({ type: "role-grant", ...randomGrant(context, { heldChance: 0.3 }) })],
  "role-revoke": [3, (context) => ({ type: "role-revoke", ...randomGrant(context, { heldChance: 0.8 }) })],
};

/**
 * Returns the changes that enable authentication. If no role has permissions yet, also creates two users with different
 * permissions.
 */
export function randomAuthSetup(context: GeneratorContext, auth: AuthState): readonly Plain<AuthChange>[] {
  const root = auth.user(ROOT);
  const changes: Plain<AuthChange>[] = [];
  const prematureChanges = () =>
    context.prng.chance(0.3) ? [AUTH_CHANGES[context.prng.pick(NEED_ROOT)][1](context)] : [];
  if (root === undefined)
    changes.push(...prematureChanges(), { type: "user-add", user: ROOT, passwordHash: randomPassword(context) });
  if (root?.roles.includes(ROOT) !== true)
    changes.push(...prematureChanges(), { type: "user-grant", user: ROOT, role: ROOT });
  // A restored cluster has no token key at first.
  changes.push({ type: "enable", tokenKey: context.prng.chance(0.3) ? "" : randomSecret(context) });
  if (auth.roles.some(({ permissions }) => permissions.length > 0)) return changes;
  const wide = {
    type: context.prng.pick(["write", "readwrite"] as const),
    key: "x",
    rangeEnd: context.prng.pick(["y", "z", "\0"]),
  };
  for (const [at, permission] of [wide, randomPermission(context)].entries()) {
    const [user = ROOT, role = ROOT] = [USER_NAMES[at], ROLE_NAMES[at]];
    changes.push(
      { type: "role-add", role },
      { type: "role-grant", role, permission },
      { type: "user-add", user, passwordHash: randomPassword(context) },
      { type: "user-grant", user, role },
    );
  }
  return changes;
}

function randomUser({ prng }: GeneratorContext): string {
  return prng.chance(0.2) ? ROOT : prng.pick(USER_NAMES);
}

function randomRole({ prng }: GeneratorContext): string {
  return prng.chance(0.2) ? ROOT : prng.pick(ROLE_NAMES);
}

function randomSecret({ prng }: GeneratorContext): string {
  return `secret ${prng.integer({ from: 1, to: 99 })}`;
}

function randomPassword(context: GeneratorContext): string | null {
  return context.prng.chance(0.2) ? null : randomSecret(context);
}

/** A role and a permission. With `heldChance`, the role already has a permission for that range. */
function randomGrant(context: GeneratorContext, { heldChance }: { readonly heldChance: number }) {
  const { prng, replica } = context;
  const [role, permission] = [randomRole(context), randomPermission(context)];
  const held = replica.auth.role(role)?.permissions ?? [];
  if (held.length === 0 || !prng.chance(heldChance)) return { role, permission };
  const { key, rangeEnd } = prng.pick(held);
  return { role, permission: { ...permission, key: decodeText(key), rangeEnd: decodeText(rangeEnd) } };
}

function randomPermission(context: GeneratorContext): Plain<KeyPermission> {
  const { prng } = context;
  const key = prng.pick(["\0", "x", ...WRITTEN_KEYS]);
  return { type: prng.pick(PERMISSION_TYPES), key, rangeEnd: prng.chance(0.3) ? "" : randomRangeEnd(context, key) };
}

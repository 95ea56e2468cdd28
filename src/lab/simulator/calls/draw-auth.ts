// Generates random changes to users, roles and permissions. The compiler checks that every type of change is covered.
import { decodeText } from "../../../base/index.ts";
import { type AuthChange, type AuthState, type KeyPermission, PERMISSION_TYPES, ROOT } from "../../../db/auth/index.ts";
import type { Plain } from "./call.ts";
import { drawEnd, type GeneratorContext, WRITTEN_KEYS } from "./draw-requests.ts";

/** The users besides root. The first two are created at the start, with the first two roles. */
export const USER_NAMES = ["bea", "cy", "dé"];
const ROLE_NAMES = ["wide", "narrow", "extra"];
/** The changes that are rejected until the root user exists and has the root role. */
const NEED_ROOT = ["enable", "enable", "rotate-token-key"] as const;

/** The weight and the generator of each type of change. */
export const AUTH_CHANGES: {
  readonly [Type in AuthChange["type"]]: readonly [
    number,
    (drawing: GeneratorContext) => Plain<AuthChange & { type: Type }>,
  ];
} = {
  enable: [1, (drawing) => ({ type: "enable", tokenKey: drawSecret(drawing) })],
  disable: [1, () => ({ type: "disable" })],
  "token-key": [2, (drawing) => ({ type: "token-key", tokenKey: drawSecret(drawing) })],
  "rotate-token-key": [2, (drawing) => ({ type: "rotate-token-key", tokenKey: drawSecret(drawing) })],
  "user-add": [3, (drawing) => ({ type: "user-add", user: drawUser(drawing), passwordHash: drawPassword(drawing) })],
  "user-password": [
    3,
    (drawing) => ({ type: "user-password", user: drawUser(drawing), passwordHash: drawPassword(drawing) }),
  ],
  "user-delete": [3, (drawing) => ({ type: "user-delete", user: drawUser(drawing) })],
  "user-grant": [6, (drawing) => ({ type: "user-grant", user: drawUser(drawing), role: drawRole(drawing) })],
  "user-revoke": [3, (drawing) => ({ type: "user-revoke", user: drawUser(drawing), role: drawRole(drawing) })],
  "role-add": [3, (drawing) => ({ type: "role-add", role: drawRole(drawing) })],
  "role-delete": [2, (drawing) => ({ type: "role-delete", role: drawRole(drawing) })],
  "role-grant": [8, (drawing) => ({ type: "role-grant", ...drawGrant(drawing, { heldChance: 0.3 }) })],
  "role-revoke": [3, (drawing) => ({ type: "role-revoke", ...drawGrant(drawing, { heldChance: 0.8 }) })],
};

/**
 * Returns the changes that enable authentication. If no role has permissions yet, also creates two users with different
 * permissions.
 */
export function drawSetup(drawing: GeneratorContext, auth: AuthState): readonly Plain<AuthChange>[] {
  const root = auth.user(ROOT);
  const changes: Plain<AuthChange>[] = [];
  const tooEarly = () => (drawing.prng.chance(0.3) ? [AUTH_CHANGES[drawing.prng.pick(NEED_ROOT)][1](drawing)] : []);
  if (root === undefined)
    changes.push(...tooEarly(), { type: "user-add", user: ROOT, passwordHash: drawPassword(drawing) });
  if (root?.roles.includes(ROOT) !== true) changes.push(...tooEarly(), { type: "user-grant", user: ROOT, role: ROOT });
  // A restored cluster has no token key at first.
  changes.push({ type: "enable", tokenKey: drawing.prng.chance(0.3) ? "" : drawSecret(drawing) });
  if (auth.roles.some(({ permissions }) => permissions.length > 0)) return changes;
  const wide = {
    type: drawing.prng.pick(["write", "readwrite"] as const),
    key: "x",
    rangeEnd: drawing.prng.pick(["y", "z", "\0"]),
  };
  for (const [at, permission] of [wide, drawPermission(drawing)].entries()) {
    const [user = ROOT, role = ROOT] = [USER_NAMES[at], ROLE_NAMES[at]];
    changes.push(
      { type: "role-add", role },
      { type: "role-grant", role, permission },
      { type: "user-add", user, passwordHash: drawPassword(drawing) },
      { type: "user-grant", user, role },
    );
  }
  return changes;
}

function drawUser({ prng }: GeneratorContext): string {
  return prng.chance(0.2) ? ROOT : prng.pick(USER_NAMES);
}

function drawRole({ prng }: GeneratorContext): string {
  return prng.chance(0.2) ? ROOT : prng.pick(ROLE_NAMES);
}

function drawSecret({ prng }: GeneratorContext): string {
  return `secret ${prng.integer({ from: 1, to: 99 })}`;
}

function drawPassword(drawing: GeneratorContext): string | null {
  return drawing.prng.chance(0.2) ? null : drawSecret(drawing);
}

/** A role and a permission. With `heldChance`, the role already has a permission for that range. */
function drawGrant(drawing: GeneratorContext, { heldChance }: { readonly heldChance: number }) {
  const { prng, replica } = drawing;
  const [role, permission] = [drawRole(drawing), drawPermission(drawing)];
  const held = replica.auth.role(role)?.permissions ?? [];
  if (held.length === 0 || !prng.chance(heldChance)) return { role, permission };
  const { key, rangeEnd } = prng.pick(held);
  return { role, permission: { ...permission, key: decodeText(key), rangeEnd: decodeText(rangeEnd) } };
}

function drawPermission(drawing: GeneratorContext): Plain<KeyPermission> {
  const { prng } = drawing;
  const key = prng.pick(["\0", "x", ...WRITTEN_KEYS]);
  return { type: prng.pick(PERMISSION_TYPES), key, rangeEnd: prng.chance(0.3) ? "" : drawEnd(drawing, key) };
}

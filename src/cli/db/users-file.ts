// The file of `keelson auth apply`: users and roles in YAML or JSON. It names the variables that hold the passwords.
import { parse, YAMLError } from "yaml";
import * as z from "zod";
import { keyRange, type Permission } from "../../client/index.ts";
import { InputError, readTextFile } from "../../platform/input/index.ts";
import { ConfigError } from "../flags.ts";

export interface DeclaredUser {
  /** Undefined: the user signs in by certificate. */
  readonly password: string | undefined;
  readonly roles: readonly string[];
}

export interface UsersFile {
  readonly users: ReadonlyMap<string, DeclaredUser>;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
}

const name = z.string().min(1);
const permissionSchema = z
  .strictObject({ type: z.enum(["read", "write", "readwrite"]), key: name.optional(), prefix: z.string().optional() })
  .refine(({ key, prefix }) => (key === undefined) !== (prefix === undefined), "needs either key or prefix");
const fileSchema = z.strictObject({
  users: z.record(name, z.strictObject({ passwordEnv: name.optional(), roles: z.array(name).default([]) })),
  roles: z.record(name, z.array(permissionSchema)).default({}),
});

/** Throws ConfigError. */
export function readUsersFile(file: string, environment: NodeJS.ProcessEnv): UsersFile {
  const refuse = (problem: string): never => {
    throw new ConfigError(`${file}: ${problem}`);
  };
  const { data, error } = fileSchema.safeParse(yamlIn(file));
  if (data === undefined)
    return refuse(error.issues.map(({ path, message }) => `${path.join(".") || "top level"}: ${message}`).join("; "));
  if (!data.users["root"]?.roles.includes("root")) refuse("authentication needs the user root with the role root");

  const roles = new Map(Object.entries(data.roles).map(([role, list]) => [role, list.map(permissionOf)]));
  for (const [role, permissions] of roles)
    if (permissions.some((one, at) => permissions.findIndex((other) => isSameRange(one, other)) !== at))
      refuse(`role ${role} has two permissions for the same keys; use one of the type readwrite`);
  const users = Object.entries(data.users).map(([user, { passwordEnv, roles: granted }]) => {
    const unknown = granted.find((role) => role !== "root" && !roles.has(role));
    if (unknown !== undefined) refuse(`user ${user} has the role ${unknown}, which is missing from roles`);
    const password = passwordEnv === undefined ? undefined : environment[passwordEnv];
    if (passwordEnv !== undefined && !password) refuse(`the password of ${user} is missing: set ${passwordEnv}`);
    return [user, { password, roles: granted }] as const;
  });
  return { users: new Map(users), roles };
}

export function isSameRange(one: Permission, other: Permission): boolean {
  return Buffer.compare(one.key, other.key) === 0 && Buffer.compare(one.rangeEnd, other.rangeEnd) === 0;
}

function permissionOf({ type, key, prefix = "" }: z.infer<typeof permissionSchema>): Permission {
  return { type, ...keyRange(key ?? prefix, { prefix: key === undefined }) };
}

function yamlIn(file: string): unknown {
  try {
    return parse(readTextFile(file));
  } catch (error) {
    if (error instanceof InputError) throw new ConfigError(`cannot read ${file}: ${error.message}`);
    throw error instanceof YAMLError ? new ConfigError(`${file}: ${error.message.replace(/:?\n.*/s, "")}`) : error;
  }
}

// `keelson auth`: enables and disables authentication, applies a users file, and rotates the token signing key.
import { Command } from "commander";
import {
  Auth,
  AuthDisableResponseSchema,
  AuthEnableResponseSchema,
  RotateKeyResponseSchema,
  Tokens,
} from "../../../protocol/etcd/proto/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { authStatusRendering, successRendering } from "../output/auth-renderings.ts";
import { retryTransient } from "../retry-transient.ts";
import { DatabaseCommand, type DatabaseFlags, inSession } from "../session.ts";

const HELP = `
Before you enable authentication, create the root user, who has full access:
  keelson user add root
  keelson user grant-role root root
  keelson auth enable`;

const APPLY_HELP = `
The file is YAML or JSON:

  users:
    root: { passwordEnv: ROOT_PASSWORD, roles: [root] }
    ann: { passwordEnv: ANN_PASSWORD, roles: [app] }
  roles:
    app:
      - { type: readwrite, prefix: app/ }
      - { type: read, key: version }

passwordEnv names the environment variable that contains the password. If you omit
passwordEnv, a new user can authenticate only with a client certificate, and an
existing user's password is unchanged.

Names, keys and prefixes are always read as strings. To grant all keys, write
allKeys: true. An empty prefix is rejected unless the role already has that permission.
You can use YAML aliases and merge keys (<<), and define their anchors under
additional top-level keys.

For each user and role in the file, the command revokes any role or permission that
the file does not list. Other users and roles are unchanged. It is safe to run the
command again. The command waits up to --command-timeout for a leader.

Example:
  keelson auth apply users.yaml --user root`;

export function authCommand(): Command {
  const subcommand = (name: string, summary: string) => new DatabaseCommand(name).summary(summary);
  return new Command("auth")
    .description("Enables, disables and configures authentication, and rotates the token signing key.")
    .addHelpText("after", HELP)
    .addCommand(
      subcommand("enable", "enable authentication").sessionAction(async ({ connection, write, print }) => {
        const response = await connection.unary(Auth.method.authEnable, {}, write);
        print(successRendering(AuthEnableResponseSchema, response, "Authentication Enabled"));
      }),
    )
    .addCommand(
      subcommand("apply", "create or update users and roles from a file")
        .description("Creates or updates the users and roles defined in a file, and enables authentication.")
        .argument("<file>", "YAML or JSON file that defines users and roles")
        .addHelpText("after", APPLY_HELP)
        .action(apply),
    )
    .addCommand(
      subcommand("disable", "disable authentication").sessionAction(async ({ connection, write, print }) => {
        const response = await connection.unary(Auth.method.authDisable, {}, write);
        print(successRendering(AuthDisableResponseSchema, response, "Authentication Disabled"));
      }),
    )
    .addCommand(
      subcommand("rotate-token-key", "replace the key that signs tokens; all tokens become invalid").sessionAction(
        async ({ connection, write, print }) => {
          const response = await connection.unary(Tokens.method.rotateKey, {}, write);
          print(successRendering(RotateKeyResponseSchema, response, "Token key replaced"));
        },
      ),
    )
    .addCommand(
      subcommand("status", "show whether authentication is enabled").sessionAction(
        async ({ connection, read, print }) => {
          print(authStatusRendering(await connection.unary(Auth.method.authStatus, {}, read)));
        },
      ),
    );
}

async function apply(file: string, flags: DatabaseFlags): Promise<void> {
  continueWhenOutputIsClosed();
  // Imported lazily, because no other subcommand needs the YAML and schema parsers.
  const [{ readUsersFile }, { acceptedPassword, applyUsers }] = await Promise.all([
    import("../users-file.ts"),
    import("../apply-users.ts"),
  ]);
  const declared = readUsersFile(file, process.env);
  const password = await acceptedPassword(flags);
  await inSession({ ...flags, ...(password !== undefined && { password }) }, (session) =>
    retryTransient(session, () => applyUsers(session, declared)),
  );
}

// `keelson auth`: turns authentication on and off, applies a file of users, and replaces the key for tokens.
import { Command } from "commander";
import {
  Auth,
  AuthDisableResponseSchema,
  AuthEnableResponseSchema,
  RotateKeyResponseSchema,
  Tokens,
} from "../../../protocol/etcd/proto/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { authStatusRendering, doneRendering } from "../output/auth-renderings.ts";
import { DatabaseCommand, type DatabaseFlags, inSession } from "../session.ts";
import { untilSettled } from "../until-settled.ts";

const HELP = `
First create the user root, who may do everything:
  keelson user add root
  keelson user grant-role root root
  keelson auth enable`;

const APPLY_HELP = `
The file is YAML or JSON. passwordEnv names the variable that holds the password;
without it, a new user signs in by certificate only, and an existing user keeps
its password.

  users:
    root: { passwordEnv: ROOT_PASSWORD, roles: [root] }
    ann: { passwordEnv: ANN_PASSWORD, roles: [app] }
  roles:
    app:
      - { type: readwrite, prefix: app/ }
      - { type: read, key: version }

Names, keys and prefixes are read as they are written. prefix: "" means all keys.
Aliases and << work; other top-level keys may hold their anchors.

Listed users and roles lose the roles and permissions that the file doesn't give
them. Others are left alone. A second run changes nothing. The command waits for
a leader up to --command-timeout.

Example:
  keelson auth apply users.yaml --user root`;

export function authCommand(): Command {
  const subcommand = (name: string, summary: string) => new DatabaseCommand(name).summary(summary);
  return new Command("auth")
    .description("Turns authentication on and off, and replaces the key for tokens.")
    .addHelpText("after", HELP)
    .addCommand(
      subcommand("enable", "turn authentication on").sessionAction(async ({ connection, write, print }) => {
        const response = await connection.unary(Auth.method.authEnable, {}, write);
        print(doneRendering(AuthEnableResponseSchema, response, "Authentication Enabled"));
      }),
    )
    .addCommand(
      subcommand("apply", "create or update users and roles from a file")
        .description("Creates or updates the users and roles of a file, and turns authentication on.")
        .argument("<file>", "file of users and roles")
        .addHelpText("after", APPLY_HELP)
        .action(apply),
    )
    .addCommand(
      subcommand("disable", "turn authentication off").sessionAction(async ({ connection, write, print }) => {
        const response = await connection.unary(Auth.method.authDisable, {}, write);
        print(doneRendering(AuthDisableResponseSchema, response, "Authentication Disabled"));
      }),
    )
    .addCommand(
      subcommand("rotate-token-key", "replace the key that signs tokens; all tokens become invalid").sessionAction(
        async ({ connection, write, print }) => {
          const response = await connection.unary(Tokens.method.rotateKey, {}, write);
          print(doneRendering(RotateKeyResponseSchema, response, "Token key replaced"));
        },
      ),
    )
    .addCommand(
      subcommand("status", "say whether authentication is on").sessionAction(async ({ connection, read, print }) => {
        print(authStatusRendering(await connection.unary(Auth.method.authStatus, {}, read)));
      }),
    );
}

async function apply(file: string, flags: DatabaseFlags): Promise<void> {
  continueWhenOutputIsClosed();
  // They load the parsers of YAML and of schemas, which no other subcommand needs.
  const [{ readUsersFile }, { applyUsers }] = await Promise.all([
    import("../users-file.ts"),
    import("../apply-users.ts"),
  ]);
  const declared = readUsersFile(file, process.env);
  await inSession(flags, (session) => untilSettled(session, () => applyUsers(session, declared)));
}

// `keelson auth`: turns authentication on and off, and replaces the key for tokens.
import { Command } from "commander";
import {
  Auth,
  AuthDisableResponseSchema,
  AuthEnableResponseSchema,
  RotateKeyResponseSchema,
  Tokens,
} from "../../../protocol/etcd/proto/index.ts";
import { authStatusRendering, doneRendering } from "../output/auth-renderings.ts";
import { type DatabaseFlags, inSession, withDatabaseFlags } from "../session.ts";

const HELP = `
First create the user root, who may do everything:
  keelson user add root
  keelson user grant-role root root
  keelson auth enable`;

export function authCommand(): Command {
  const subcommand = (name: string, summary: string) => withDatabaseFlags(new Command(name)).summary(summary);
  return new Command("auth")
    .description("Turns authentication on and off, and replaces the key for tokens.")
    .addHelpText("after", HELP)
    .addCommand(
      subcommand("enable", "turn authentication on").action(async (flags: DatabaseFlags) => {
        await inSession(flags, async ({ connection, write, print }) => {
          const response = await connection.unary(Auth.method.authEnable, {}, write);
          print(doneRendering(AuthEnableResponseSchema, response, "Authentication Enabled"));
        });
      }),
    )
    .addCommand(
      subcommand("disable", "turn authentication off").action(async (flags: DatabaseFlags) => {
        await inSession(flags, async ({ connection, write, print }) => {
          const response = await connection.unary(Auth.method.authDisable, {}, write);
          print(doneRendering(AuthDisableResponseSchema, response, "Authentication Disabled"));
        });
      }),
    )
    .addCommand(
      subcommand("rotate-token-key", "replace the key that signs tokens; all tokens become invalid").action(
        async (flags: DatabaseFlags) => {
          await inSession(flags, async ({ connection, write, print }) => {
            const response = await connection.unary(Tokens.method.rotateKey, {}, write);
            print(doneRendering(RotateKeyResponseSchema, response, "Token key replaced"));
          });
        },
      ),
    )
    .addCommand(
      subcommand("status", "say whether authentication is on").action(async (flags: DatabaseFlags) => {
        await inSession(flags, async ({ connection, read, print }) => {
          print(authStatusRendering(await connection.unary(Auth.method.authStatus, {}, read)));
        });
      }),
    );
}

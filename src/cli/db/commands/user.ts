// `keelson user`: manages users, their passwords and their roles.
import { Command, InvalidArgumentError, Option } from "commander";
import { printable } from "../../../base/index.ts";
import { writeStdout } from "../../../platform/terminal/index.ts";
import {
  Auth,
  AuthUserAddResponseSchema,
  AuthUserChangePasswordResponseSchema,
  AuthUserDeleteResponseSchema,
  AuthUserGrantRoleResponseSchema,
  AuthUserRevokeRoleResponseSchema,
} from "../../../protocol/etcd/proto/index.ts";
import { roleRendering, successRendering, userRendering, usersRendering } from "../output/auth-renderings.ts";
import { readNewPassword, requireNewPassword, splitCredentials } from "../passwords.ts";
import { DatabaseCommand, type DatabaseFlags, inSession, withDatabaseFlags } from "../session.ts";

interface PasswordFlags extends DatabaseFlags {
  readonly interactive: boolean;
}

interface AddFlags extends PasswordFlags {
  readonly newUserPassword?: string;
  readonly noPassword?: boolean;
}

export function userCommand(): Command {
  return new Command("user")
    .description("Manages users, their passwords and their roles.")
    .addCommand(addCommand())
    .addCommand(deleteCommand())
    .addCommand(getCommand())
    .addCommand(listCommand())
    .addCommand(passwordCommand())
    .addCommand(grantCommand())
    .addCommand(revokeCommand());
}

function addCommand(): Command {
  // For commander, `--no-password` would be the opposite of the shared flag `--password`.
  const noPassword = Object.assign(
    new Option("--no-password", "create a user who can authenticate only with a client certificate"),
    {
      negate: false,
    },
  );
  return withDatabaseFlags(new Command("add").addOption(noPassword).addOption(interactiveOption()))
    .summary("add a user")
    .description("Adds a user, and prompts for the password if you do not provide one.")
    .argument("<name>", "name, or name:password")
    .option("--new-user-password <password>", "password of the new user")
    .action(async (text: string, flags: AddFlags) => {
      const { user, password } = splitCredentials(text);
      const noPassword = flags.noPassword === true;
      const newPassword = async (): Promise<string> =>
        flags.newUserPassword ?? password ?? (await readNewPassword(user, { isInteractive: flags.interactive }));
      const request = {
        name: user,
        password: noPassword ? "" : requireNewPassword(await newPassword()),
        options: { noPassword },
      };
      await inSession(flags, async ({ connection, write, print }) => {
        const response = await connection.unary(Auth.method.userAdd, request, write);
        print(successRendering(AuthUserAddResponseSchema, response, `User ${user} created`));
      });
    });
}

function deleteCommand(): Command {
  return new DatabaseCommand("delete")
    .summary("delete a user")
    .argument("<name>", "name of the user")
    .sessionAction(async ({ connection, write, print }, name: string) => {
      const response = await connection.unary(Auth.method.userDelete, { name }, write);
      print(successRendering(AuthUserDeleteResponseSchema, response, `User ${name} deleted`));
    });
}

function getCommand(): Command {
  return new DatabaseCommand("get")
    .summary("show the roles of a user")
    .argument("<name>", "name of the user")
    .option("--detail", "also print the permissions of the roles")
    .sessionAction(
      async ({ connection, read, print }, name: string, flags: DatabaseFlags & { readonly detail?: boolean }) => {
        const response = await connection.unary(Auth.method.userGet, { name }, read);
        if (flags.detail !== true) return print(userRendering(name, response));
        writeStdout(`User: ${printable(name)}\n`);
        for (const role of response.roles) {
          writeStdout("\n");
          print(roleRendering(role, await connection.unary(Auth.method.roleGet, { role }, read)));
        }
      },
    );
}

function listCommand(): Command {
  return new DatabaseCommand("list").summary("list all users").sessionAction(async ({ connection, read, print }) => {
    print(usersRendering(await connection.unary(Auth.method.userList, {}, read)));
  });
}

function passwordCommand(): Command {
  return withDatabaseFlags(new Command("passwd").addOption(interactiveOption()))
    .summary("change the password of a user")
    .description("Changes a user's password. All of the user's clients must then authenticate again.")
    .argument("<name>", "name of the user")
    .action(async (name: string, flags: PasswordFlags) => {
      const password = requireNewPassword(await readNewPassword(name, { isInteractive: flags.interactive }));
      await inSession(flags, async ({ connection, write, print }) => {
        const response = await connection.unary(Auth.method.userChangePassword, { name, password }, write);
        print(successRendering(AuthUserChangePasswordResponseSchema, response, "Password updated"));
      });
    });
}

function grantCommand(): Command {
  return new DatabaseCommand("grant-role")
    .summary("grant a role to a user")
    .argument("<name>", "name of the user")
    .argument("<role>", "name of the role")
    .sessionAction(async ({ connection, write, print }, user: string, role: string) => {
      const response = await connection.unary(Auth.method.userGrantRole, { user, role }, write);
      print(successRendering(AuthUserGrantRoleResponseSchema, response, `Role ${role} is granted to user ${user}`));
    });
}

function revokeCommand(): Command {
  return new DatabaseCommand("revoke-role")
    .summary("revoke a role from a user")
    .argument("<name>", "name of the user")
    .argument("<role>", "name of the role")
    .sessionAction(async ({ connection, write, print }, name: string, role: string) => {
      const response = await connection.unary(Auth.method.userRevokeRole, { name, role }, write);
      print(successRendering(AuthUserRevokeRoleResponseSchema, response, `Role ${role} is revoked from user ${name}`));
    });
}

function interactiveOption(): Option {
  return new Option(
    "--interactive <boolean>",
    "if false, read the password from standard input without prompting, even on a terminal",
  )
    .default(true)
    .argParser((text) => {
      if (text === "true" || text === "false") return text === "true";
      throw new InvalidArgumentError("Allowed: true, false.");
    });
}

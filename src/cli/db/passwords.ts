// Password prompts: without echo, and with confirmation for a new password.
import { Writable } from "node:stream";
import type { Credentials } from "../../client/index.ts";
import { nextLine } from "../../platform/input/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { ConfigError } from "../flags.ts";

export interface CredentialFlags {
  readonly user?: string;
  readonly password?: string;
}

/**
 * The user and password to sign in with, or undefined without --user. Prompts for the password if the flags lack it.
 */
export async function credentialsOf(flags: CredentialFlags): Promise<Credentials | undefined> {
  if (flags.user === undefined || flags.user === "") return undefined;
  const { user, password } = splitCredentials(flags.user);
  // As in etcdctl, a colon belongs to the name if --password is given.
  if (flags.password !== undefined) return { user: flags.user, password: flags.password };
  return { user, password: password ?? (await readPassword("Password: ")) };
}

/** Splits `name` or `name:password`, as etcdctl does. */
export function splitCredentials(text: string): { readonly user: string; readonly password: string | undefined } {
  const at = text.indexOf(":");
  return at < 0 ? { user: text, password: undefined } : { user: text.slice(0, at), password: text.slice(at + 1) };
}

/** Asks on the terminal; otherwise takes the next line of standard input. Throws ConfigError if there is none. */
async function readPassword(question: string): Promise<string> {
  const password = process.stdin.isTTY === true ? await promptForLine(question) : await readPipedLine();
  if (password === undefined) throw new ConfigError("no password given");
  return password;
}

/** Prompts for a line without echoing it. Resolves to undefined after Ctrl-C or Ctrl-D. */
async function promptForLine(question: string): Promise<string | undefined> {
  writeStderr(question);
  const { createInterface } = await import("node:readline"); // most commands don't need it
  const silent = new Writable({ write: (_bytes, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: silent, terminal: true });
  try {
    return await new Promise((resolve) => lines.once("line", resolve).once("close", () => resolve(undefined)));
  } finally {
    lines.close();
    writeStderr("\n");
  }
}

/** Reads one line and leaves the rest in the stream: a command may need two passwords. Throws InputError. */
async function readPipedLine(): Promise<string | undefined> {
  const { stdin } = process;
  stdin.ref?.(); // files have neither ref nor unref
  try {
    return await nextLine(stdin);
  } finally {
    stdin.unref?.(); // an open pipe must not keep the command from exiting
  }
}

/** Throws ConfigError if a new password is empty, as it is when a script takes it from an unset variable. */
export function requireNewPassword(password: string): string {
  if (password !== "") return password;
  throw new ConfigError(
    'the new password is empty; nothing was changed. To create a user who has only a certificate, run "user add NAME --no-password"',
  );
}

/** Prompts twice on a terminal. Without `isInteractive`, always reads the next line of standard input. */
export async function readNewPassword(
  user: string,
  { isInteractive }: { readonly isInteractive: boolean },
): Promise<string> {
  if (!isInteractive || process.stdin.isTTY !== true) return readPassword("");
  const password = await readPassword(`Password of ${user}: `);
  if ((await readPassword(`Type password of ${user} again for confirmation: `)) === password) return password;
  throw new ConfigError("the two passwords differ; nothing was changed");
}

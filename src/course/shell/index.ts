// The interactive shell of the Raft course, which sends a user's requests and faults to replica processes.
export { COMMAND_HELP, isRetriedRequest } from "./commands.ts";
export { ProcessShell } from "./process-shell.ts";
export type { CommandResult } from "./shell-world.ts";

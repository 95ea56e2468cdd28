// Submits store commands to the cluster on behalf of a caller.
import { assert } from "../../../base/index.ts";
import { RpcError, WAS_APPLIED } from "../../../protocol/etcd/index.ts";
import type { Command, CommandResult, Refused } from "../../mvcc/index.ts";
import { type Caller, currentPrincipal } from "../access/caller.ts";
import { clientProfileOf } from "../client-profile.ts";
import { LateError } from "../late-error.ts";
import type { LateListener, Member } from "../member.ts";
import { MemberRemovedError, NO_CONNECTION } from "../rejection.ts";
import { unwrapResult } from "./refusals.ts";

/** The result of a command of this type. */
export type ResultOf<Type extends CommandResult["type"], Result = CommandResult> = Result extends {
  readonly type: infer Types;
}
  ? Type extends Types
    ? Result
    : never
  : never;

/**
 * Resolves with the command's result. Rejects with RpcError if the command is rejected or its outcome is unknown. For
 * `onLate`, see Member.execute.
 */
export function execute<Type extends CommandResult["type"]>(
  member: Member,
  command: Extract<Command, { readonly type: Type }>,
  caller: Caller,
  onLate?: LateListener,
): Promise<ResultOf<Type>> {
  const { type } = command;
  return submit(member, command, caller, onLate).then(
    (result) => unwrapResult(checkResult<Type>(result, type)),
    (error) => rethrowFor(caller, error),
  );
}

/** Like `execute`, but resolves with `Refused` instead of throwing if the store rejects the command. */
export async function tryExecute<Type extends CommandResult["type"]>(
  member: Member,
  command: Extract<Command, { readonly type: Type }>,
  caller: Caller,
): Promise<ResultOf<Type> | Refused> {
  try {
    return checkResult<Type>(await submit(member, command, caller), command.type);
  } catch (error) {
    return rethrowFor(caller, error);
  }
}

/** etcd's Go client needs a different error text to retry a write that a removed member has rejected. */
function rethrowFor(caller: Caller, error: unknown): never {
  if (error instanceof MemberRemovedError && clientProfileOf(caller).kind === "go")
    throw new RpcError(...NO_CONNECTION);
  throw error;
}

/**
 * Submits a command as the caller's principal. A command is rejected if the user's password or the cluster's token key
 * changed while it was in flight. Neither change invalidates a certificate, so the command of a caller with a
 * certificate is retried with the new principal.
 */
function submit(
  member: Member,
  command: Command,
  caller: Caller,
  onLate?: LateListener,
): Promise<CommandResult | Refused> {
  const by = currentPrincipal(caller, member.auth);
  const options = { memory: caller.memory, onLate };
  if (typeof by !== "object") return member.execute(command, options);
  return member.execute({ ...command, by }, options).catch((error: unknown) => {
    const isStalePrincipal = error instanceof RpcError && error.code === "unauthenticated";
    const renewed = currentPrincipal(caller, member.auth);
    if (isStalePrincipal && typeof renewed === "object" && renewed.since !== by.since)
      return submit(member, command, caller, onLate);
    throw error;
  });
}

function checkResult<Type extends CommandResult["type"]>(
  result: CommandResult | Refused,
  type: Type,
): ResultOf<Type> | Refused {
  if ("isCut" in result) {
    throw new LateError("resource-exhausted", `${WAS_APPLIED}, but the response is too large`, { write: "applied" });
  }
  assert(isAnswerTo(result, type), "the result has the same type as the command");
  return result;
}

function isAnswerTo<Type extends CommandResult["type"]>(
  result: CommandResult | Refused,
  type: Type,
): result is ResultOf<Type> | Refused {
  return "refused" in result || result.type === type;
}

// The IPC channel of a forked member. The member reports its events to the parent, such as `keelson dev`, and stops
// when the parent exits.
import * as z from "zod";
import type { ServerEvents } from "../member-server.ts";

const eventSchema = z.discriminatedUnion("type", [
  z.object({ type: z.literal("started"), member: z.string(), clientPorts: z.array(z.number()) }),
  z.object({ type: z.literal("leader"), member: z.string(), term: z.number() }),
  z.object({ type: z.literal("ready") }),
  z.object({ type: z.literal("removed") }),
]);

/** `member` is a hexadecimal ID. In a "leader" event, "0" means that there is no leader. */
export type MemberEvent = z.infer<typeof eventSchema>;

/** Parses an IPC message. Returns undefined if it is not a member event. */
export function parseMemberEvent(message: unknown): MemberEvent | undefined {
  return eventSchema.safeParse(message).data;
}

/** Sends the events to the parent process, if there is one. */
export function eventsToParent(): ServerEvents {
  const send = (message: MemberEvent): void => {
    if (process.connected) process.send?.(message, undefined, {}, () => undefined); // the parent may have exited
  };
  return {
    started: (member, clientPorts) => send({ type: "started", member, clientPorts: [...clientPorts] }),
    leader: (member, term) => send({ type: "leader", member, term }),
    ready: () => send({ type: "ready" }),
    removed: () => send({ type: "removed" }),
  };
}

/** Set in the environment of a member that must not outlive the process that starts it. */
export const OWNED_ENV_VAR = "KEELSON_OWNED";

/**
 * Resolves when the process that started this one has exited, even before this call. Never resolves without such a
 * process.
 */
export function ownerGone(): Promise<void> {
  return new Promise((resolve) => {
    if (process.connected) process.once("disconnect", () => resolve());
    else if (process.env[OWNED_ENV_VAR] !== undefined) resolve();
    process.channel?.unref(); // the listener would keep the process alive after a failed start
  });
}

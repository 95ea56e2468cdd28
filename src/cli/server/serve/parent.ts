// Reports a member's news to the process that started it, over the channel of a fork. `keelson dev` prints them, and its members stop with it.
import * as z from "zod";
import type { ServerEvents } from "../../../server/index.ts";

const newsSchema = z.discriminatedUnion("type", [
  z.object({ type: z.literal("started"), member: z.string(), clientPorts: z.array(z.number()) }),
  z.object({ type: z.literal("leader"), member: z.string(), term: z.number() }),
  z.object({ type: z.literal("ready") }),
]);

/** `member` is an id in hexadecimal digits; "0": there is no leader. */
export type NewsMessage = z.infer<typeof newsSchema>;

/** What arrived over the channel, undefined if it is nothing of ours. */
export function parseNews(message: unknown): NewsMessage | undefined {
  return newsSchema.safeParse(message).data;
}

/** Sends news to the parent process, if it listens. */
export function tellParent(): ServerEvents {
  const tell = (message: NewsMessage): void => {
    if (process.connected) process.send?.(message, undefined, {}, () => undefined); // a parent that is gone hears nothing
  };
  return {
    started: (member, clientPorts) => tell({ type: "started", member, clientPorts: [...clientPorts] }),
    leader: (member, term) => tell({ type: "leader", member, term }),
    ready: () => tell({ type: "ready" }),
  };
}

/** Set in the environment of a member that must not outlive the process that starts it. */
export const OWNED = "KEELSON_OWNED";

/** Resolves when the process that started this one has ended, even before this call. Never resolves without such a process. */
export function ownerGone(): Promise<void> {
  return new Promise((resolve) => {
    if (process.connected) process.once("disconnect", () => resolve());
    else if (process.env[OWNED] !== undefined) resolve();
    process.channel?.unref(); // the listener would keep the process alive after a failed start
  });
}

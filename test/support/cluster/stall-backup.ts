// A backup client that stops reading.
import { once } from "node:events";
import http2 from "node:http2";
import type { MemberProcess } from "./member-process.ts";

/**
 * Starts a backup and never reads it, so that commits stay in SQLite's WAL. The store must hold a few MiB. The member
 * cancels the backup after a minute.
 */
export async function stallBackup(member: MemberProcess): Promise<{ cancel(): void }> {
  const session = http2.connect(member.clientUrl).on("error", () => undefined);
  void member.ended().then(() => session.destroy());
  const request = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.Maintenance/Snapshot",
    "content-type": "application/grpc",
  });
  request.on("error", () => undefined).end(Buffer.alloc(5)); // an empty gRPC message
  await once(request, "readable");
  return { cancel: () => session.destroy() };
}

// etcdserverpb.Watch: many watchers on one stream, each created and cancelled by a message.

import { Watch, type WatchCreateRequest } from "../../../../protocol/etcd/proto/index.ts";
import { readAccessOf } from "../../../auth/index.ts";
import { authorizeStreamRequest, watchRefusalText } from "../../access/authorization.ts";
import type { Member } from "../../member.ts";
import type { ApiContext } from "../../options.ts";
import { type BoundMethod, bind } from "../../service.ts";
import { createHeaderAt } from "../headers.ts";
import { WatchEncoder } from "./watch-encoding.ts";
import { WatchSession } from "./watch-session.ts";

export function watchService(member: Member, options: ApiContext): readonly BoundMethod[] {
  const authOptions = { ...options, member };
  const sessionOptions = { ...options, encoder: new WatchEncoder(), headerAt: createHeaderAt(member) };
  return bind(Watch, {
    async watch(requests, responses, call) {
      const session = new WatchSession(member, { ...sessionOptions, responses, call });
      const cancelled = session.closeOnCancel(call);
      for await (const { requestUnion: request } of requests) {
        if (request.case === "createRequest") {
          const createRequest = normalizeEmptyKey(request.value);
          // The cluster may already have revoked the permission. The watcher is then cancelled when this member applies
          // the revocation, before it can see any later write.
          const refusal = member.auth.isEnabled
            ? await authorizeStreamRequest(call, [...readAccessOf(createRequest)], authOptions)
            : undefined;
          if (refusal === undefined) session.create(createRequest);
          else session.refuse(watchRefusalText(refusal));
        }
        if (request.case === "cancelRequest") session.cancel(request.value.watchId);
        else if (request.case === "progressRequest") session.progress();
        if (!responses.writable) await responses.drain();
      }
      // A client that has ended its side still receives events.
      await cancelled;
    },
  });
}

/** An empty key means the smallest key, for the permission as well as for the watcher. */
function normalizeEmptyKey(request: WatchCreateRequest): WatchCreateRequest {
  return request.key.length > 0 ? request : { ...request, key: new Uint8Array(1) };
}

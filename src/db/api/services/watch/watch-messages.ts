// Events as messages, for the JSON gateway. For gRPC, watch-encoding.ts encodes them directly.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Event_EventType, type EventSchema, type WatchResponseSchema } from "../../../../protocol/etcd/proto/index.ts";
import type { WatcherEvent } from "../../../mvcc/index.ts";
import { headerMessage } from "../headers.ts";
import { keyValueMessage } from "../kv/kv-messages.ts";
import type { EventsMessage } from "./watch-encoding.ts";

export function eventsMessage({
  header,
  watchId,
  fragment,
  events,
}: EventsMessage): MessageInitShape<typeof WatchResponseSchema> {
  return { header: headerMessage(header), watchId: watchId.value, fragment, events: events.map(eventMessage) };
}

function eventMessage({ type, kv, prevKv }: WatcherEvent): MessageInitShape<typeof EventSchema> {
  return {
    type: type === "put" ? Event_EventType.PUT : Event_EventType.DELETE,
    kv: keyValueMessage(kv),
    ...(prevKv !== undefined && { prevKv: keyValueMessage(prevKv) }),
  };
}

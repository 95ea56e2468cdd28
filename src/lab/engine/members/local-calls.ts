// Calls a member's KV handlers within its own process. The calls pass admission control, but need no client port.
import { create, type Message } from "@bufbuild/protobuf";
import { assert, encodeText } from "../../../base/index.ts";
import { type ApiHost, apiOptions, createApi, type Member } from "../../../db/api/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { PutRequestSchema, RangeRequestSchema } from "../../../protocol/etcd/proto/index.ts";

const CALL = { requestBytes: 0, metadata: () => undefined, onCancel: () => undefined };

/** Resolves with true if the member serves the call, and with false if it responds with an error. */
export type LocalCall = (member: Member, host: ApiHost, key: string) => Promise<boolean>;

/** Puts a key whose value is its name. */
export const putLocally: LocalCall = (member, host, key) =>
  callLocally(member, host, "Put", create(PutRequestSchema, { key: encodeText(key), value: encodeText(key) }));

/** Sends a serializable read. */
export const readLocally: LocalCall = (member, host, key) =>
  callLocally(member, host, "Range", create(RangeRequestSchema, { key: encodeText(key), serializable: true }));

async function callLocally(member: Member, host: ApiHost, name: string, request: Message): Promise<boolean> {
  const api = createApi(member, { ...apiOptions({}), host });
  const method = api.methods.get(`/etcdserverpb.KV/${name}`);
  assert(method?.kind === "unary", "the API has the method");
  try {
    await method.handle(request, CALL);
    return true;
  } catch (error) {
    if (error instanceof RpcError) return false;
    throw error;
  } finally {
    api.close();
  }
}

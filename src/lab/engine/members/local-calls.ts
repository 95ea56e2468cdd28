// Calls a member's Put handler within its own process. The call passes admission control, but needs no client port.
import { create } from "@bufbuild/protobuf";
import { assert, encodeText } from "../../../base/index.ts";
import { type ApiHost, apiOptions, createApi, type Member } from "../../../db/api/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { PutRequestSchema } from "../../../protocol/etcd/proto/index.ts";

const CALL = { requestBytes: 0, metadata: () => undefined, onCancel: () => undefined };

/** Resolves with true if the member acknowledges the put, and with false if it responds with an error. */
export async function putLocally(member: Member, host: ApiHost, key: string): Promise<boolean> {
  const api = createApi(member, { ...apiOptions({}), host });
  const put = api.methods.get("/etcdserverpb.KV/Put");
  assert(put?.kind === "unary", "the API has a Put method");
  try {
    await put.handle(create(PutRequestSchema, { key: encodeText(key) }), CALL);
    return true;
  } catch (error) {
    if (error instanceof RpcError) return false;
    throw error;
  } finally {
    api.close();
  }
}

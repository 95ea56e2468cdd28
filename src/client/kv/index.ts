// The calls of the KV service, with hand-written encoding and decoding.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type {
  DeleteRangeRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  TxnRequestSchema,
} from "../../protocol/etcd/proto/index.ts";
import type { CallOptions, Connection } from "../connection/connection.ts";
import { decodeDeleteResponse, decodePutResponse, decodeRangeResponse, decodeTxnResponse } from "./decode.ts";
import { encodeDeleteRequest, encodePutRequest, encodeRangeRequest, encodeTxnRequest } from "./encode.ts";
import { explainLimit } from "./limits.ts";
import type { DeleteResult, GetResult, PutResult, TxnResult } from "./results.ts";

type Call = Pick<CallOptions, "signal" | "timeoutMs">;

export async function put(
  connection: Connection,
  request: MessageInitShape<typeof PutRequestSchema>,
  call: Call,
): Promise<PutResult> {
  const options = { ...call, kind: "write", key: request.key } as const;
  const message = encodePutRequest(request);
  try {
    return decodePutResponse(await connection.request("/etcdserverpb.KV/Put", message, options));
  } catch (error) {
    throw explainLimit(error, message.length);
  }
}

export async function range(
  connection: Connection,
  request: MessageInitShape<typeof RangeRequestSchema>,
  call: Call,
): Promise<GetResult> {
  const options = { ...call, kind: "read", key: request.key, requireLeader: request.serializable !== true } as const;
  return decodeRangeResponse(await connection.request("/etcdserverpb.KV/Range", encodeRangeRequest(request), options));
}

export async function deleteRange(
  connection: Connection,
  request: MessageInitShape<typeof DeleteRangeRequestSchema>,
  call: Call,
): Promise<DeleteResult> {
  const options = { ...call, kind: "write", key: request.key } as const;
  const message = encodeDeleteRequest(request);
  try {
    return decodeDeleteResponse(await connection.request("/etcdserverpb.KV/DeleteRange", message, options));
  } catch (error) {
    throw explainLimit(error, message.length);
  }
}

export async function commitTxn(
  connection: Connection,
  request: MessageInitShape<typeof TxnRequestSchema>,
  call: Call & Pick<CallOptions, "kind">,
): Promise<TxnResult> {
  const message = encodeTxnRequest(request);
  try {
    return decodeTxnResponse(await connection.request("/etcdserverpb.KV/Txn", message, call));
  } catch (error) {
    throw explainLimit(error, message.length, request);
  }
}

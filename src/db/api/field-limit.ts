// Wide requests: those with so many fields that decoding them would stall the event loop.
//
// Two megabytes hold a million empty operations, which take a second to decode. No limit of fields fits all callers,
// because nested transactions may be that wide and still be valid. So a transport first counts fields, which allocates
// nothing and stops at the limit. A wide request is decoded only after its caller has passed BoundMethod.checkCaller.
import { RpcError } from "../../protocol/etcd/index.ts";

/** A request is wide above this many fields and list elements in total. They take about 1 ms to decode. */
export const NARROW_FIELDS_MAX = 1000;

/**
 * Returns the error for an anonymous wide request to a method that otherwise needs no authentication. etcd's text for a
 * call without a token, "user name is empty", would mislead the caller of Authenticate.
 */
export function tooManyFieldsError(): RpcError {
  const text = `request has more than ${NARROW_FIELDS_MAX} fields, which only users may send; sign in first`;
  return new RpcError("resource-exhausted", text);
}

// The classification of a failed attempt to connect to an endpoint.
import type { Obstacle, Unreached } from "../errors.ts";
import { NOT_HTTP2 } from "../tls/connection-problem.ts";

const OBSTACLE_BY_CODE: ReadonlyMap<unknown, Obstacle> = new Map([
  ["ENOTFOUND", "unknown-host"],
  ["EAI_AGAIN", "unknown-host"],
  ["ECONNREFUSED", "refused"],
  ["EHOSTUNREACH", "silent"],
  ["ENETUNREACH", "silent"],
]);

/** Describes why an endpoint could not be reached. `error` comes from `dial`, and is undefined after a timeout. */
export function unreached(endpoint: string, error?: unknown): Unreached {
  if (!(error instanceof Error)) return { endpoint, reason: "no connection in time", obstacle: "silent" };
  return { endpoint, reason: error.message, obstacle: obstacleOf(error) };
}

function obstacleOf(error: Error): Obstacle {
  if (error.message === NOT_HTTP2) return "not-http2";
  // A socket error is wrapped as the `cause`, whereas a DNS error arrives unwrapped. `Object()` makes it safe to
  // read the fields of Node's system errors from a cause of any type.
  const { code, address = "" } = Object(error.cause ?? error);
  const obstacle = OBSTACLE_BY_CODE.get(code) ?? "other";
  const isLoopback = /^(127\.|::1$)/.test(address);
  return obstacle === "refused" && isLoopback ? "refused-locally" : obstacle;
}

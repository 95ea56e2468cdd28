// The client libraries that call a cluster under torture.
import { certificatesFor } from "../../support/wire/certificates.ts";
import type { Caller, CallerOptions } from "./caller.ts";
import { Etcd3Caller } from "./etcd3-caller.ts";
import { ThinCaller } from "./thin-caller.ts";
import { TypedCaller } from "./typed-caller.ts";

export type Library = "thin" | "typed" | "etcd3";

/** The client URLs of all members. */
export interface Addresses {
  /** With addresses that never change, for the thin client. */
  readonly urls: readonly string[];
  /**
   * With host names, for the other libraries. grpc-js would send an IP address as the TLS server name, which Node
   * deprecates.
   */
  readonly endpoints: readonly string[];
}

export function openCaller(
  library: Library,
  { urls, endpoints }: Addresses,
  options: Omit<CallerOptions, "urls">,
): Caller {
  if (library === "thin") return new ThinCaller({ ...options, urls });
  const { ca, cert, key } = certificatesFor(urls[0] ?? "");
  const certificates = ca && cert && key ? { ca, cert, key } : undefined;
  return new (library === "typed" ? TypedCaller : Etcd3Caller)({ ...options, urls: endpoints }, certificates);
}

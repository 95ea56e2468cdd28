// The client libraries that the torture test uses: a minimal gRPC client ("thin"), Keelson's client ("typed") and
// etcd3.
import { certificatesFor } from "../../support/wire/certificates.ts";
import type { Caller, CallerOptions } from "./caller.ts";
import { Etcd3Caller } from "./etcd3-caller.ts";
import { ThinCaller } from "./thin-caller.ts";
import { TypedCaller } from "./typed-caller.ts";

export type Library = "thin" | "typed" | "etcd3";

/** The client URLs of all members. */
export interface Addresses {
  /** URLs with fixed IP addresses, for the thin client. */
  readonly urls: readonly string[];
  /**
   * URLs with host names, for the other libraries. grpc-js would send an IP address as the TLS server name, which Node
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

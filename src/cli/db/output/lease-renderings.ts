// Responses about leases, as etcdctl prints them.
import {
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  LeaseRevokeResponseSchema,
  type LeaseTimeToLiveResponse,
  type ResponseHeader,
  ResponseHeaderSchema,
} from "../../../protocol/etcd/proto/index.ts";
import { hexText } from "../quoted-text.ts";
import { type GoJson, jsonOf } from "./go-json.ts";
import { formatCell, headerFields, type Rendering } from "./rendering.ts";

export function grantRendering(response: LeaseGrantResponse): Rendering {
  const { header, ID, TTL, error } = response;
  return {
    simple: () => `lease ${leaseText(ID)} granted with TTL(${TTL}s)\n`,
    json: () => ({ ...headerJson(header), ID, TTL, Error: error }),
    fields: () => ({ list: [...headerFields(header), ["ID", ID], ["TTL", TTL]] }),
    rows: () => ({ head: ["LEASE", "TTL (s)"], rows: [[leaseText(ID), String(TTL)]], numbers: [1] }),
  };
}

export function revokeRendering(id: bigint, response: LeaseRevokeResponse): Rendering {
  return {
    simple: () => `lease ${leaseText(id)} revoked\n`,
    json: () => jsonOf(LeaseRevokeResponseSchema, response),
    fields: () => ({ list: headerFields(response.header) }),
  };
}

/** `keys`: whether the request included the attached keys. */
export function timeToLiveRendering(
  response: LeaseTimeToLiveResponse,
  { keys }: { readonly keys: boolean },
): Rendering {
  const { header, ID, TTL, grantedTTL } = response;
  const json = response.keys.length === 0 ? null : response.keys.map((key) => Buffer.from(key).toString("base64"));
  return {
    simple: (hex) => simpleTimeToLive(response, { keys, hex }),
    json: () => ({ ...headerJson(header), id: ID, ttl: TTL, "granted-ttl": grantedTTL, keys: json }),
    fields: () => ({
      list: [
        ...headerFields(header),
        ["ID", ID],
        ["TTL", TTL],
        ["GrantedTTL", grantedTTL],
        ...response.keys.map((key) => ["Key", key] as const),
      ],
    }),
    rows: (hex) => ({
      head: ["LEASE", "REMAINING (s)", "GRANTED (s)", ...(keys ? ["KEYS"] : [])],
      rows: [
        [
          leaseText(ID),
          TTL === -1n ? "expired" : String(TTL),
          String(grantedTTL),
          ...(keys ? [response.keys.map((key) => formatCell(key, hex)).join("\n")] : []),
        ],
      ],
      numbers: [1, 2],
    }),
  };
}

export function leasesRendering({ header, leases }: LeaseLeasesResponse): Rendering {
  return {
    simple: () => `found ${leases.length} leases\n${leases.map(({ ID }) => `${leaseText(ID)}\n`).join("")}`,
    json: () => ({ ...headerJson(header), leases: leases.map(({ ID }) => ({ id: ID })) }),
    fields: () => ({ list: [...headerFields(header), ...leases.map(({ ID }) => ["ID", ID] as const)] }),
    rows: () => ({ head: ["LEASE"], rows: leases.map(({ ID }) => [leaseText(ID)]) }),
  };
}

export function keepAliveRendering({ header, ID, TTL }: LeaseKeepAliveResponse): Rendering {
  return {
    simple: () => `lease ${leaseText(ID)} keepalived with TTL(${TTL})\n`,
    json: () => ({ ...headerJson(header), ID, TTL }),
    fields: () => ({ list: [...headerFields(header), ["ID", ID], ["TTL", TTL]] }),
    rows: () => ({ head: ["LEASE", "TTL (s)"], rows: [[leaseText(ID), String(TTL)]], numbers: [1] }),
  };
}

function simpleTimeToLive(
  { ID, TTL, grantedTTL, keys: attached }: LeaseTimeToLiveResponse,
  { keys, hex }: { readonly keys: boolean; readonly hex: boolean },
): Uint8Array {
  if (grantedTTL === 0n && TTL === -1n) return Buffer.from(`lease ${leaseText(ID)} already expired\n`);
  const names = attached.map((key) => (hex ? hexText(key) : Buffer.from(key).toString("latin1")));
  const tail = keys ? `, attached keys([${names.join(" ")}])` : "";
  return Buffer.from(`lease ${leaseText(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)${tail}\n`, "latin1");
}

/** The header's fields at the top level: etcdctl prints leases from its client's own structures. */
function headerJson(header: ResponseHeader | undefined): Readonly<Record<string, GoJson>> {
  return jsonOf(ResponseHeaderSchema, header);
}

function leaseText(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, "0");
}

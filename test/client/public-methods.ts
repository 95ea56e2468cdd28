// The client's public methods, found by reflection, so that tests notice a new one.
import { ClusterCalls } from "../../src/client/cluster.ts";
import { AuthCalls, Client, compare, MaintenanceCalls, op } from "../../src/client/index.ts";

/** The methods and getters of a class. */
export function membersOf({ prototype }: { readonly prototype: object }): string[] {
  return Object.getOwnPropertyNames(prototype).filter((name) => name !== "constructor");
}

/** "client.put", "auth.enable", "op.get" and so on. */
export const PUBLIC_METHODS = Object.entries({
  client: membersOf(Client),
  auth: membersOf(AuthCalls),
  cluster: membersOf(ClusterCalls),
  maintenance: membersOf(MaintenanceCalls),
  compare: Object.keys(compare),
  op: Object.keys(op),
}).flatMap(([owner, names]) => names.map((name) => `${owner}.${name}`));

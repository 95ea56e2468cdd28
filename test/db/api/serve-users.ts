// Starts an in-memory member with authentication enabled, and connects a client to it.
import type { ApiOptions } from "../../../src/db/api/index.ts";
import { Auth, KV } from "../../../src/protocol/etcd/proto/index.ts";
import type { MemoryHostOptions } from "../../support/memory-host.ts";
import { TestClient } from "./grpc-client.ts";
import { serveLeader } from "./member-states.ts";
import { bytes } from "./text.ts";

export const NOT_SIGNED_IN = { code: 3, details: "etcdserver: user name is empty" };
export const DENIED = { code: 7, details: "etcdserver: permission denied" };
export const INVALID_TOKEN = { code: 16, details: "etcdserver: invalid auth token" };
const [READ, WRITE] = [0, 1] as const;
export const SECRET = "only for root";

/** A cluster with authentication on. Ann may read "app/", and write "app/w". */
export async function serveUsers(
  limits: Partial<ApiOptions> = {},
  { serve = serveLeader, ...options }: MemoryHostOptions & { readonly serve?: typeof serveLeader } = {},
) {
  const served = await serve({ limits: { bcryptCost: 4, ...limits }, ...options });
  const client = new TestClient(served.address);
  for (const name of ["root", "ann"]) await client.call(Auth, "userAdd", { name, password: `${name}'s` });
  await client.call(Auth, "userGrantRole", { user: "root", role: "root" });
  await client.call(Auth, "roleAdd", { name: "app" });
  const grant = (permType: 0 | 1, key: string, rangeEnd: string) =>
    client.call(Auth, "roleGrantPermission", {
      name: "app",
      perm: { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) },
    });
  await grant(READ, "app/", "app0");
  await grant(WRITE, "app/w", "app/x");
  await client.call(Auth, "userGrantRole", { user: "ann", role: "app" });
  await client.call(KV, "put", { key: bytes("other"), value: bytes(SECRET) });
  await client.call(Auth, "authEnable", {});
  const signIn = async (name: string, password = `${name}'s`) => {
    const { token } = await client.call(Auth, "authenticate", { name, password });
    return { metadata: { token } };
  };
  return {
    ...served,
    client,
    signIn,
    root: await signIn("root"),
    ann: await signIn("ann"),
    [Symbol.asyncDispose]: async () => {
      client[Symbol.dispose]();
      await served[Symbol.asyncDispose]();
    },
  };
}

import assert from "node:assert/strict";
import { once } from "node:events";
import { Duplex, duplexPair } from "node:stream";
import { test } from "node:test";
import { Client, IndeterminateError } from "../index.ts";

/** An empty SETTINGS frame: a server's half of the HTTP/2 handshake. */
const SETTINGS = Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0);

test("a custom dialer is called for each endpoint without a DNS lookup, and its errors are reported", async () => {
  await using client = new Client({
    endpoints: ["throws.invalid:1", "https://fails.invalid:2", "ends.invalid:3"],
    dialTimeoutMs: 300,
    dialer: ({ host, port, isSecure }) => {
      if (host === "throws.invalid") throw new Error("no such member");
      const [near, far] = duplexPair();
      if (isSecure) return near.destroy(new Error(`port ${port} is down`));
      far.end();
      return near;
    },
  });
  await assert.rejects(client.put("k", "v"), {
    code: "unavailable",
    message:
      "no endpoint can be reached; throws.invalid:1: no such member; https://fails.invalid:2: port 2 is down; ends.invalid:3: the server closed the connection",
  });
});

test("the client closes a connection that the server half-closed, and a pending write is indeterminate", async () => {
  const stream = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _encoding, written) => {
      if (bytes.includes("the value")) stream.push(null);
      written();
    },
  });
  stream.push(SETTINGS);
  const closed = once(stream, "close");
  await using client = new Client({ endpoints: ["m1:2379"], dialer: () => stream });
  await assert.rejects(client.put("k", "the value"), new IndeterminateError("unavailable", "the connection was lost"));
  await closed;
});

test("the dialer and tls options are mutually exclusive", () => {
  assert.throws(() => new Client({ endpoints: ["m1:2379"], tls: {}, dialer: () => duplexPair()[0] }), TypeError);
});

import assert from "node:assert/strict";
import { PassThrough, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { PIPE_BYTES_MAX, PipeChannel } from "./pipe-channel.ts";
import { UdpChannel } from "./udp-channel.ts";

function pipes(stdin: Writable) {
  const stdout = new PassThrough();
  const lines: string[] = [];
  const failures: number[] = [];
  const channel = new PipeChannel("first", {
    datagram: (bytes) => lines.push(bytes.toString()),
    sendFailed: (_, bytes) => failures.push(bytes),
  });
  channel.attach({ stdin, stdout });
  return { channel, stdout, lines, failures };
}

test("UdpChannel reports a failure to send an oversized datagram", async (t) => {
  const { promise, resolve } = Promise.withResolvers<string>();
  const channel = await UdpChannel.open([], {
    datagram() {},
    sendFailed: ({ message }, bytes) => resolve(`${bytes} ${message}`),
  });
  t.after(() => channel.close());
  channel.replicaPort = channel.localPort;
  channel.send(Buffer.alloc(70_000));
  assert.match(await promise, /^70000 .*EMSGSIZE/);
});

test("PipeChannel delivers one message per line across chunk boundaries", async () => {
  const stdin = new PassThrough();
  const { channel, stdout, lines } = pipes(stdin);
  channel.send("second");
  assert.equal(await text(stdin.end()), "first\nsecond\n");
  const output = Buffer.from("one\ntwö\n\nrest");
  for (const chunk of [output.subarray(0, 7), output.subarray(7)]) stdout.emit("data", chunk);
  assert.deepEqual(lines, ["one", "twö", ""]);
});

test("PipeChannel buffers unread input up to a limit, and then reports a send failure", () => {
  const { channel, failures } = pipes(new Writable({ write() {} }));
  channel.send(Buffer.alloc(PIPE_BYTES_MAX));
  assert.deepEqual(failures, []);
  channel.send("more");
  assert.deepEqual(failures, [4]);
});

// Runs the manual's tracing example with the OpenTelemetry SDK.
import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { test } from "node:test";
import { inspect } from "node:util";
import { SpanStatusCode, trace } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { Client } from "../../src/client/index.ts";
import { testOnStage } from "../client/virtual-time/stage.ts";
import { codeBlock, writeEdited } from "./example-code.ts";

const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
provider.register();
const api = ["@opentelemetry/api", import.meta.resolve("@opentelemetry/api")] as const;
await import(writeEdited(codeBlock("docs/use/client.md", "Trace calls"), [api]));

testOnStage("each call becomes a child span, with its endpoint, attempts and error", async (stage) => {
  const messages: string[] = [];
  const program = await stage.enableAuthentication();
  for (const event of ["start", "end", "asyncStart", "asyncEnd", "error"])
    subscribe(`tracing:keelson:call:${event}`, (message) => messages.push(inspect(message, { showHidden: true })));
  const { client } = program;
  exporter.reset();
  const handle = (name: string, work: () => Promise<unknown>) =>
    trace.getTracer("test").startActiveSpan(name, (span) => work().finally(() => span.end()));
  await handle("first", () => client.put("key", "private"));
  stage.loseNextResponse(program);
  await Promise.all([
    handle("second", () => client.lock("name")),
    handle("third", () => stage.sleep(1000).then(() => assert.rejects(client.revokeLease(1n)))),
  ]);
  assert.equal((await client.getKey("key"))?.text, "private");
  const spans = exporter.getFinishedSpans();
  const childOf = (name: string) => {
    const parent = spans.find((span) => span.name === name)?.spanContext().spanId;
    const child = spans.find((span) => span.parentSpanContext?.spanId === parent) ?? assert.fail(name);
    return [child.name, ...Object.values(child.attributes), child.status.code];
  };
  assert.deepEqual(["first", "second", "third"].map(childOf), [
    ["etcdserverpb.KV/Put", "m1:2379", 1, SpanStatusCode.UNSET],
    ["etcdserverpb.KV/Txn", "m1:2379", 2, SpanStatusCode.UNSET],
    ["etcdserverpb.Lease/LeaseRevoke", "m1:2379", 1, SpanStatusCode.ERROR],
  ]);
  assert(messages.length >= 16);
  assert.doesNotMatch(messages.join(), /private|secret|Buffer|Uint8Array/);
});

test("a call that is never sent has a span without attempts", async () => {
  const client = new Client({ endpoints: ["127.0.0.1:1"] });
  client.close();
  await assert.rejects(client.get("key"));
  assert.deepEqual(exporter.getFinishedSpans().at(-1)?.attributes, { "keelson.attempts": 0 });
});

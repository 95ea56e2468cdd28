// The order of events in files: 64-bit times, and histories of several clients in one file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { verdict } from "./verdict.ts";

const lines = (...objects: readonly string[]): string => `${objects.join("\n")}\n`;

test("nanosecond timestamps are compared exactly, both as JSON numbers and as strings", () => {
  // A double holds multiples of 256 ns here: the read begins 40 ns after the write returned.
  const stale = (quote: string) =>
    lines(
      `{"process":0,"f":"write","value":7,"call":${quote}1712345678000000100${quote},"return":${quote}1712345678000000210${quote}}`,
      `{"process":1,"f":"read","output":null,"call":${quote}1712345678000000250${quote},"return":${quote}1712345678000000990${quote}}`,
    );
  assert.equal(verdict(stale("")), "not-linearizable register 2");
  assert.equal(verdict(stale('"')), "not-linearizable register 2");
  const overlapping = stale("").replace("000000250,", "000000210,");
  assert.equal(verdict(overlapping), "linearizable register 2");
  const seconds = stale("").replaceAll(/17123456780000(\d+)/g, "1712345678.0000$1");
  assert.equal(verdict(seconds), "not-linearizable register 2");
  // An operation that never returned is often given the largest integer.
  const pending = `{"process":2,"f":"write","value":8,"call":1712345678000000100,"return":9223372036854775807}`;
  assert.equal(verdict(stale("") + pending), "not-linearizable register 3");
  const backwards = '{"process":0,"f":"read","call":1712345678000000101,"return":1712345678000000100}';
  assert.match(verdict(backwards), /^1: "return" 1712345678000000100 is before "call" 1712345678000000101/);
});

test("64-bit integer values in a history are not rounded", () => {
  const history = (id: string) =>
    lines(
      '{"process":0,"f":"write","value":7205759403792793601,"call":0,"return":1}',
      `{"process":1,"f":"read","output":${id},"call":2,"return":3}`,
    );
  assert.equal(verdict(history("7205759403792793601")), "linearizable register 2");
  assert.equal(verdict(history("7205759403792793602")), "not-linearizable register 2");
});

/** Concatenates the histories of two clients. The second client's read happened between the first client's writes. */
function joined(stamp: (index: number) => string, seen = 1): string {
  const event = (index: number, words: string) => `{${stamp(index)} ${words}}`;
  return lines(
    event(0, ":process 0 :type :invoke :f :write :value 1"),
    event(1, ":process 0 :type :ok :f :write :value 1"),
    event(4, ":process 0 :type :invoke :f :write :value 2"),
    event(5, ":process 0 :type :ok :f :write :value 2"),
    event(2, ":process 1 :type :invoke :f :read :value nil"),
    event(3, `:process 1 :type :ok :f :read :value ${seen}`),
  );
}

test("concatenated client histories are ordered by :index or :time", () => {
  const stamps: readonly ((index: number) => string)[] = [
    (index) => `:index ${index} :time ${100 * index}`,
    (index) => `:index ${index}`,
    (index) => `:time ${100 * index}`,
    // Each file has its own indices, so the timestamps determine the order.
    (index) => `:index ${index % 2} :time ${100 * index}`,
    (index) => `:time 17123456780000000${10 + index}`,
  ];
  for (const stamp of stamps) {
    assert.equal(verdict(joined(stamp)), "linearizable register 3", stamp(1));
    assert.equal(verdict(joined(stamp, 2)), "not-linearizable register 3", stamp(1));
  }
  const json = joined((index) => `:index ${index}`)
    .replaceAll(/:(\w+) :?(\w+)/g, '"$1":"$2",')
    .replaceAll(/"(\d+|nil)"/g, (_, word: string) => (word === "nil" ? "null" : word))
    .replaceAll(/, *\}/g, "}");
  assert.equal(verdict(json), "linearizable register 3");
});

test("concatenated histories are rejected if their order cannot be determined", () => {
  assert.match(verdict(joined((index) => `:index ${index % 4}`)), /^3: :index decreases here/);
  // Two runs, each of which begins at 0.
  const run = (value: number) =>
    lines(
      `{:process 0 :time 5 :type :invoke :f :write :value ${value}}`,
      `{:process 0 :time 9 :type :ok :f :write :value ${value}}`,
    );
  assert.match(verdict(run(1) + run(2)), /^3: process 0 goes back in time after line 1; check each run separately/);
  const trace = '{"type":"run","at":0,"format":"keelson-trace","version":1,"replicas":[],"clients":[]}\n';
  assert.match(verdict(trace + trace), /^2: a second run line/);
});

test(":index takes precedence over :time when process clocks are skewed", () => {
  const history = lines(
    "{:index 0 :time 10 :process 0 :type :invoke :f :write :value 1}",
    "{:index 1 :time 30 :process 0 :type :ok :f :write :value 1}",
    "{:index 2 :time 29 :process 1 :type :invoke :f :read :value nil}",
    "{:index 3 :time 40 :process 1 :type :ok :f :read :value nil}",
  );
  assert.equal(verdict(history), "not-linearizable register 2");
});

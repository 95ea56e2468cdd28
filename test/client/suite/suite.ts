// The client's suite. The same tests run over TCP and over streams in memory, so a dialer can replace the network.
import { describe } from "node:test";
import { electTests } from "./elect.ts";
import { errorTests } from "./errors.ts";
import { failoverTests } from "./failover.ts";
import { liveTests } from "./live.ts";
import { lockTests } from "./locks.ts";
import { onceTests } from "./once.ts";
import { portableTests } from "./portable.ts";
import { Testbed, type Transport } from "./testbed.ts";
import { transactionTests } from "./transactions.ts";
import { userTests } from "./users.ts";
import { watchTests } from "./watches.ts";

/** Declares all tests of the suite for one transport. */
export function describeClient(name: string, transport: Transport): void {
  describe(name, () => {
    describe("behavior shared with etcd", () => portableTests(() => Testbed.start(transport)));
    describe("update and transaction", () => transactionTests(transport));
    describe("watches", () => watchTests(transport));
    describe("leases, locks and elections", () => lockTests(transport));
    describe("once", () => onceTests(transport));
    describe("elect", () => electTests(transport));
    describe("live", () => liveTests(transport));
    describe("users", () => userTests(transport));
    describe("errors", () => errorTests(transport));
    describe("failover", () => failoverTests(transport));
  });
}

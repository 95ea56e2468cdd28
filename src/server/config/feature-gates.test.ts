import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConfig } from "./server-config.ts";

test("SetMemberLocalAddr selects the first advertised non-loopback IP address", () => {
  for (const [gates, urls, address, warning] of [
    ["SetMemberLocalAddr=true", "http://127.0.0.1:1,http://a:1,http://192.0.2.1:1", "192.0.2.1", /^$/],
    ["Other=true, SetMemberLocalAddr=true", "http://[2001:db8::1]:1", "2001:db8::1", /ignored for "Other=true"/],
    ["SetMemberLocalAddr=false", "http://192.0.2.1:1", undefined, /^$/],
    ["SetMemberLocalAddr=true", "http://[::1]:1", undefined, /has no effect/],
  ] as const) {
    const { config, warnings } = loadConfig([`--feature-gates=${gates}`, `--initial-advertise-peer-urls=${urls}`], {});
    assert.equal(config.peerLocalAddress, address);
    assert.match(warnings.join(), warning);
  }
});

// The sockets of a member that listens on 0.0.0.0, in a network namespace of its own.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { runInNamespaces, withoutNamespaces } from "../../support/namespaces.ts";
import { KEELSON } from "../../support/repository.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/** Runs `before`, starts a member, and returns the output of `after` once the member is healthy. */
function serve({ before = "", flags = "", after = "" }): string {
  const script = `${before}
    "$1" serve --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://127.0.0.1:2379 ${flags} 2>log &
    until curl -sf 127.0.0.1:2379/health >/dev/null; do kill -0 $! || { cat log >&2; exit 1; }; sleep 0.1; done
    ${after}`;
  const options = { args: [KEELSON, process.execPath], cwd: temporaryDirectory() };
  const { status, stdout, stderr } = runInNamespaces(script, options);
  assert.equal(status, 0, stderr);
  return stdout.trim();
}

describe("listening on 0.0.0.0", { skip: withoutNamespaces || skipWithout("curl") }, () => {
  test("0.0.0.0 serves clients, peers and metrics over both IPv4 and IPv6", () => {
    const flags = "--listen-peer-urls=http://0.0.0.0:2380 --listen-metrics-urls=http://0.0.0.0:2381";
    const urls = ["127.0.0.1", "[::1]"].flatMap((host) => [2379, 2380, 2381].map((port) => `${host}:${port}/version`));
    assert.equal(serve({ flags, after: `curl -gsS ${urls.join(" ")}` }).match(/etcdserver/g)?.length, 6);
  });

  test("an explicit IPv6 URL replaces the IPv6 wildcard, and the backlog is the kernel's maximum", () => {
    const sockets = serve({
      before: "echo 3000 >/proc/sys/net/core/somaxconn",
      flags: "--listen-client-urls=http://0.0.0.0:2379,http://[::1]:2379",
      after: "ss -Hltn 'sport = :2379' | awk '{ print $4, $3 }'",
    });
    assert.deepEqual(sockets.split("\n").sort(), ["0.0.0.0:2379 3000", "[::1]:2379 3000"]);
  });

  test("a member warns and serves only IPv4 if the IPv6 port is in use", () => {
    const before = `"$2" -e 'http.createServer((_, response) => response.end()).listen(2379, "::1")' &
      until curl -gs '[::1]:2379'; do sleep 0.1; done`;
    assert.match(serve({ before, after: "cat log" }), /cannot listen on IPv6/);
  });

  test("a member starts without a warning if IPv6 is disabled", () => {
    const before = "echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6";
    assert.doesNotMatch(serve({ before, after: "cat log" }), /IPv6/);
  });
});

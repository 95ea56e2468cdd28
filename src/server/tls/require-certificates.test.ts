import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConfig } from "../config/server-config.ts";
import { requireCertificates } from "./require-certificates.ts";

const CLIENT_TLS = ["--cert-file=c", "--key-file=k", "--advertise-client-urls=https://h:1"];
const PEER_TLS = ["--peer-cert-file=c", "--peer-key-file=k"];
const SECRET = "--peer-secret-file=s";

const start =
  (...flags: string[]) =>
  () =>
    requireCertificates(loadConfig(flags, {}).config);

test("a client side that requires certificates needs a TLS listener if other machines can reach it", () => {
  const listen = (urls: string, ...flags: string[]) =>
    start(...CLIENT_TLS, "--trusted-ca-file=ca", `--listen-client-urls=${urls}`, ...flags);
  const admitsEveryone = /--listen-client-urls has no https:\/\/ URL, so http:\/\/0.0.0.0:1 would admit everyone/;
  assert.throws(listen("http://127.0.0.1:2,http://0.0.0.0:1"), admitsEveryone);
  assert.throws(listen("http://0.0.0.0:1", "--client-cert-auth", SECRET), admitsEveryone);
  const metrics = "--listen-metrics-urls=https://0.0.0.0:2";
  assert.throws(listen("http://0.0.0.0:1", "--client-cert-auth", metrics), admitsEveryone);
  assert.doesNotThrow(listen("http://0.0.0.0:1", metrics));
  assert.throws(listen("http://127.0.0.1:2", "--listen-client-http-urls=http://0.0.0.0:1"), admitsEveryone);
  assert.doesNotThrow(listen("http://0.0.0.0:1,https://0.0.0.0:1"));
  assert.doesNotThrow(listen("http://localhost:1,http://[::1]:1", "--client-cert-auth", metrics));
  assert.doesNotThrow(start(...CLIENT_TLS, "--listen-client-urls=http://0.0.0.0:1"));
});

test("a peer side that requires certificates needs a TLS listener or a secret if other machines can reach it", () => {
  const listen = (urls: string, ...flags: string[]) =>
    start(...PEER_TLS, "--peer-trusted-ca-file=ca", `--listen-peer-urls=${urls}`, ...flags);
  assert.throws(listen("http://10.0.0.1:1"), /--listen-peer-urls has no https:\/\/ URL.* set --peer-secret-file/);
  assert.doesNotThrow(listen("http://10.0.0.1:1", SECRET));
  assert.doesNotThrow(listen("https://10.0.0.1:1", "--peer-allow-insecure"));
  assert.doesNotThrow(listen("http://localhost:1"));
});

// Runs a Kubernetes API server on 127.0.0.1, and provides a minimal client for ConfigMaps.
import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import https from "node:https";
import path from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type { Cluster } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram } from "../../support/run-program.ts";
import { condaProgram } from "../../support/system-programs.ts";

const NAMESPACE = "/api/v1/namespaces/default";
const CONFIG_MAPS = `${NAMESPACE}/configmaps`;

interface ConfigMap {
  readonly metadata: { readonly name: string };
}

export class KubeApiServer implements AsyncDisposable {
  readonly #token = randomUUID();
  readonly #port: number;
  readonly #directory: string;
  readonly #program: RunningProgram;

  private constructor({ directory, endpoints }: Cluster, port: number, flags: readonly string[]) {
    this.#port = port;
    this.#directory = directory;
    const [key, tokens] = [path.join(directory, "accounts.key"), path.join(directory, "tokens.csv")];
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    writeFileSync(key, privateKey.export({ type: "sec1", format: "pem" }));
    writeFileSync(tokens, `${this.#token},admin,admin,system:masters\n`);
    this.#program = new RunningProgram(condaProgram("kube-apiserver"), [
      `--etcd-servers=${endpoints}`,
      ...["--bind-address=127.0.0.1", `--secure-port=${port}`, `--cert-dir=${directory}`],
      ...["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"], // other reconcilers reject loopback
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
      ...["--service-account-issuer=https://127.0.0.1", "--service-cluster-ip-range=10.0.0.0/24"],
      `--token-auth-file=${tokens}`,
      ...flags,
    ]);
  }

  /** Starts the API server. Resolves when it is ready and has filled its caches from the cluster. */
  static async start(cluster: Cluster, flags: readonly string[] = []): Promise<KubeApiServer> {
    const [port = 0] = await freePorts(1);
    const server = new KubeApiServer(cluster, port, flags);
    const serves = () => server.get("/readyz").then(() => server.get(NAMESPACE));
    await eventually("kube-apiserver is ready", () => server.#program.hasEnded || serves().then(() => true));
    assert.ok(!server.#program.hasEnded, `kube-apiserver exited: ${server.log}`);
    return server;
  }

  get log(): string {
    return this.#program.stderr;
  }

  /** Writes a kubeconfig with all rights, and returns its path. */
  writeKubeconfig(): string {
    const file = path.join(this.#directory, "kubeconfig");
    const server = `https://127.0.0.1:${this.#port}`;
    const config = {
      clusters: [{ name: "test", cluster: { server, "certificate-authority": this.certificateFiles.cert } }],
      users: [{ name: "test", user: { token: this.#token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };
    writeFileSync(file, JSON.stringify(config), { mode: 0o600 });
    return file;
  }

  /** The paths of the API server's self-signed certificate and key. */
  get certificateFiles(): { readonly cert: string; readonly key: string } {
    return { cert: path.join(this.#directory, "apiserver.crt"), key: path.join(this.#directory, "apiserver.key") };
  }

  /** Returns the body of a GET request. Rejects unless the status is 200. */
  async get(resource: string): Promise<string> {
    const response = await this.request("GET", resource);
    const body = await text(response);
    assert.equal(response.statusCode, 200, body);
    return body;
  }

  /** Creates an empty object. Retries after a server error, which leaves the outcome unknown. */
  async create(name: string, { kind = "configmaps" } = {}): Promise<void> {
    for (;;) {
      const response = await this.request("POST", `${NAMESPACE}/${kind}`, { metadata: { name } });
      const body = await text(response);
      const { statusCode = 0 } = response;
      if (statusCode === 201 || statusCode === 409) return;
      assert.ok(statusCode >= 500, body);
      await delay(50);
    }
  }

  /** Lists the names of the ConfigMaps with a consistent read. */
  async list(): Promise<string[]> {
    const { items }: { readonly items: readonly ConfigMap[] } = JSON.parse(await this.get(CONFIG_MAPS));
    return items.map(({ metadata }) => metadata.name);
  }

  /** One line for each event of a ConfigMap, such as "ADDED a". Ends when the server terminates the watch. */
  async watch(): Promise<AsyncGenerator<string, void, undefined>> {
    const response = await this.request("GET", `${CONFIG_MAPS}?watch=true`);
    assert.equal(response.statusCode, 200);
    return eventsOf(
      createInterface({ input: response })
        .on("error", () => {})
        [Symbol.asyncIterator](),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program.stop("SIGKILL");
  }

  /** The body of a PATCH is a strategic merge patch. */
  request(method: string, resource: string, body?: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const ca = readFileSync(this.certificateFiles.cert);
      const type = method === "PATCH" ? "application/strategic-merge-patch+json" : "application/json";
      const content = Buffer.from(body === undefined ? "" : JSON.stringify(body));
      // Node sends the body of a DELETE without a length, unless it is given one.
      const headers = {
        authorization: `Bearer ${this.#token}`,
        "content-type": type,
        "content-length": content.length,
      };
      https
        .request(`https://127.0.0.1:${this.#port}${resource}`, { method, ca, headers }, resolve)
        .on("error", reject)
        .end(content);
    });
  }
}

async function* eventsOf(lines: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  for await (const line of lines) {
    const { type, object }: { readonly type: string; readonly object: ConfigMap } = JSON.parse(line);
    yield type === "ERROR" ? line : `${type} ${object.metadata.name}`;
  }
}

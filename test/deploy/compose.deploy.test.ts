// Tests deploy/compose.yaml. Compose resolves the file, and the test emulates the container engine by running the
// resolved services in network namespaces.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import * as z from "zod";
import { Network } from "../support/cluster/machines.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { condaProgram, skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { buildImage, type Container, type ContainerOptions, type Image, skipWithoutImage } from "./image.ts";

const MEMBERS = ["a", "b", "c"] as const;
type Member = (typeof MEMBERS)[number];

/** The schemas are strict, so a setting that the emulation does not support fails the test. */
const containerSchema = z.strictObject({
  image: z.literal("keelson"),
  pull_policy: z.literal("never"),
  read_only: z.literal(true),
  cap_drop: z.tuple([z.literal("ALL")]),
  security_opt: z.tuple([z.literal("no-new-privileges:true")]),
  command: z.null().optional(),
  entrypoint: z.array(z.string()).nullish(),
  environment: z.record(z.string(), z.string()).optional(),
  volumes: z.array(
    z.object({ type: z.literal("volume"), source: z.string(), target: z.string(), read_only: z.boolean().optional() }),
  ),
});

const memberSchema = containerSchema.extend({
  restart: z.literal("unless-stopped"),
  depends_on: z.strictObject({ secret: z.object({ condition: z.literal("service_completed_successfully") }) }),
  healthcheck: z.object({ test: z.tuple([z.literal("CMD")], z.string()) }),
  networks: z.strictObject({ default: z.null() }),
  ports: z.array(z.object({ host_ip: z.string(), published: z.string(), target: z.number() })),
});

const secretSchema = containerSchema.extend({
  build: z.strictObject({ context: z.string(), dockerfile: z.string() }),
  network_mode: z.literal("none"),
});

const servicesSchema = z.strictObject({ secret: secretSchema, a: memberSchema, b: memberSchema, c: memberSchema });

describe("compose.yaml", { skip: skipWithout("docker-compose") }, () => {
  test("builds the image, confines its containers, and publishes only client ports, on loopback", () => {
    const services = resolveServices();
    const { context, dockerfile } = services.secret.build;
    assert.equal(context, ROOT);
    assert.ok(existsSync(path.join(context, dockerfile)));
    const ports = MEMBERS.flatMap((name) => services[name].ports);
    assert.deepEqual(
      ports.map(({ host_ip: address, published, target }) => `${address}:${published}:${target}`),
      ["127.0.0.1:2379:2379", "127.0.0.1:22379:2379", "127.0.0.1:32379:2379"],
    );
  });

  test("each Compose project generates and keeps its own secret", { skip: skipWithoutImage() }, async () => {
    const image = await buildImage();
    await using project = new Project(image);
    await using other = new Project(image);
    const secret = await project.drawSecret();
    assert.match(secret, /^[0-9a-f]{64}$/);
    assert.equal(await project.drawSecret(), secret);
    assert.notEqual(await other.drawSecret(), secret);
  });

  test("Compose forms a cluster, and a member with a lost volume rejoins", { skip: skipWithoutImage() }, async () => {
    await using project = new Project(await buildImage());
    await project.connect();
    await project.drawSecret();
    await project.start("a").prints("waiting", { on: "stderr" });
    assert.equal(await project.isHealthy("a"), false);
    await project.up(["b", "c"]);
    await project.exec("a", ["put", "greeting", "hello"]);
    const before = await project.members();
    assert.deepEqual([...before.keys()].sort(), MEMBERS);

    await project.loseVolume("a");
    await project.exec("b", ["put", "meanwhile", "written"]);
    await project.up(["a"]);
    const data = await project.exec("a", ["get", "", "--prefix", "--consistency", "s"]);
    assert.equal(data, "greeting\nhello\nmeanwhile\nwritten\n");
    const after = await project.members();
    assert.notEqual(after.get("a"), before.get("a"));
    assert.deepEqual(after, new Map(before).set("a", after.get("a") ?? ""));
    assert.deepEqual(await project.stop(), [0, 0, 0]);
  });
});

function resolveServices(): z.infer<typeof servicesSchema> {
  const words = ["--file", path.join(ROOT, "deploy", "compose.yaml"), "config", "--format", "json"];
  const json = execFileSync(condaProgram("docker-compose"), words, { encoding: "utf8" });
  return z.object({ services: servicesSchema }).parse(JSON.parse(json)).services;
}

/** The containers, volumes and network of the file. */
class Project implements AsyncDisposable {
  readonly #image: Image;
  readonly #services = resolveServices();
  readonly #network = new Network();
  readonly #hostsFile = path.join(temporaryDirectory(), "hosts");
  readonly #namespaces = new Map<Member, string>();
  readonly #volumes = new Map<string, string>();
  readonly #containers = new Map<Member, Container>();

  constructor(image: Image) {
    this.#image = image;
  }

  /** Assigns each member an IP address, and maps its service name to that address in the hosts file. */
  async connect(): Promise<void> {
    for (const [index, name] of MEMBERS.entries()) {
      const address = `10.0.0.${index + 1}`;
      const holder = (await this.#network.addMachine(address)).start("echo ready; exec cat");
      await holder.prints("ready");
      this.#namespaces.set(name, `/proc/${holder.pid}/ns/net`);
      writeFileSync(this.#hostsFile, `${address} ${name}\n`, { flag: "a", mode: 0o644 });
    }
  }

  /** Runs the service `secret`, and returns the secret in its volume. */
  async drawSecret(): Promise<string> {
    const { status, stderr } = await this.#image.run(this.#optionsOf(this.#services.secret));
    assert.equal(status, 0, stderr);
    const file = path.join(this.#volume("secret"), "secret");
    assert.equal(statSync(file).mode & 0o777, 0o600);
    return readFileSync(file, "utf8");
  }

  start(name: Member): Container {
    const container = this.#image.start(this.#memberOptions(name));
    this.#containers.set(name, container);
    return container;
  }

  /** Starts members, and waits until their health checks pass. */
  async up(names: readonly Member[]): Promise<void> {
    await Promise.all(names.map((name) => this.start(name).prints("ready to serve client requests", { on: "stderr" })));
    for (const name of names) await eventually(`${name} is healthy`, () => this.isHealthy(name));
  }

  async isHealthy(name: Member): Promise<boolean> {
    const [, ...entrypoint] = this.#services[name].healthcheck.test;
    return (await this.#image.run({ ...this.#memberOptions(name), entrypoint })).status === 0;
  }

  /**
   * Runs `keelson` as in a member's container. It retries, because a leader may change; the commands here are
   * idempotent.
   */
  exec(name: Member, args: readonly string[]): Promise<string> {
    return eventually(`keelson ${args.join(" ")} succeeds`, async () => {
      const { status, stdout, stderr } = await this.#image.run({ ...this.#memberOptions(name), args });
      assert.equal(status, 0, stderr);
      return stdout;
    });
  }

  /** Waits until all members are voters with TLS peer URLs, and returns their IDs by name. */
  members(): Promise<ReadonlyMap<string, string>> {
    return eventually("there are three voters", async () => {
      const lines = (await this.exec("b", ["member", "list"])).trim().split("\n");
      const voters = lines.map((line) => {
        const [, id = "", name = ""] = /^(\w+), started, (\w), https:.*, false$/.exec(line) ?? assert.fail(line);
        return [name, id] as const;
      });
      return voters.length === MEMBERS.length && new Map(voters);
    });
  }

  async loseVolume(name: Member): Promise<void> {
    await this.#containers.get(name)?.stop("SIGKILL");
    assert.ok(this.#volumes.delete(`data-${name}`));
  }

  /** Stops all members, and returns their exit statuses. */
  stop(signal: NodeJS.Signals = "SIGTERM"): Promise<readonly (number | null)[]> {
    return Promise.all([...this.#containers.values()].map((container) => container.stop(signal)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
    await this.#network[Symbol.asyncDispose]();
  }

  #memberOptions(name: Member): ContainerOptions {
    const { mounts = [], ...options } = this.#optionsOf(this.#services[name]);
    const hosts = { source: this.#hostsFile, target: "/etc/hosts", readOnly: true };
    return { ...options, mounts: [...mounts, hosts], network: this.#namespaces.get(name) };
  }

  #optionsOf({ entrypoint, environment, volumes }: z.infer<typeof containerSchema>): ContainerOptions {
    const mounts = volumes.map(({ source, target, read_only: readOnly = false }) => ({
      source: this.#volume(source),
      target,
      readOnly,
    }));
    return { entrypoint: entrypoint ?? undefined, env: environment, mounts };
  }

  #volume(name: string): string {
    const directory = this.#volumes.get(name) ?? this.#image.newVolume();
    this.#volumes.set(name, directory);
    return directory;
  }
}

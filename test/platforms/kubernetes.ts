// Tests deploy/chart on a real node, for what the mock kubelet of test/deploy/kubernetes cannot show. One Helm release
// is upgraded from the newest Keelson release and loses power. Another is a new single member with TLS.
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { cpSync, readFileSync } from "node:fs";
import path from "node:path";
import packageJson from "../../package.json" with { type: "json" };
import type { Api } from "../deploy/kubernetes/api.ts";
import { bundledCheckout } from "../deploy/kubernetes/node/images.ts";
import { isReady, type Pod } from "../deploy/kubernetes/node/pod-spec.ts";
import { Witness } from "../deploy/kubernetes/witness.ts";
import { Section } from "../docs/manual/page.ts";
import { LAST_RELEASE } from "../releases/releases.ts";
import { KEELSON, ROOT } from "../support/repository.ts";
import { RunningProgram } from "../support/run-program.ts";
import { GUEST_PROGRAMS, type Guest } from "./guest.ts";
import { keelsonImage } from "./image-archive.ts";
import { prepareNode, withCluster } from "./kubernetes-node.ts";
import { commandsOf, DEADLINE_MS, type Part, shell, step, until } from "./part.ts";

/** The repository in the manual's commands. */
const IMAGE = "registry.example/keelson";
const HELM_TIMEOUT = `--timeout=${DEADLINE_MS - 30_000}ms`; // so that Helm can report what it was waiting for

export const kubernetes: Part = {
  programs: [
    ...[...GUEST_PROGRAMS, "buildah", "git", "openssl", "helm", "kubectl", "coredns"],
    ...["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"],
  ],
  prepare,
  test: () =>
    withCluster(async (guest, api) => {
      await testUpgradeAndPowerCut(guest, await enterNamespace(api, "upgraded"));
      await testNewInstallation(await enterNamespace(api, "new"));
    }),
};

/** The image of the newest release is the current image, with that release's programs in another layer. */
async function prepare(): Promise<void> {
  const image = await keelsonImage();
  const checkout = await bundledCheckout(LAST_RELEASE);
  cpSync(path.join(checkout, "deploy/chart"), "released-chart", { recursive: true });
  for (const name of ["dist/programs", "package.json"])
    cpSync(path.join(checkout, name), path.join("released/opt/keelson", name), { recursive: true });
  await shell("chmod -R a+rX released");
  const released = { ...image, layers: [...image.layers, "released"] };
  await prepareNode({ [`${IMAGE}:${packageJson.version}`]: image, [`${IMAGE}:released`]: released });
}

async function testUpgradeAndPowerCut(guest: Guest, release: Release): Promise<void> {
  await step("the newest release's chart installs", async () => {
    const values = `image.repository=${IMAGE},image.tag=released`;
    await shell(`helm install keelson released-chart --set ${values} --wait ${HELM_TIMEOUT}`);
  });
  await using witness = new Witness(release, {}, { slowdown: 5 });
  const memberIds = await step("a client writes through the Service", () => witness.verify());

  await step("the chart upgrades under writes", async () => {
    const old = release.containers;
    const upgrade = `helm upgrade keelson deploy/chart --reset-then-reuse-values --set image.tag= ${HELM_TIMEOUT}`;
    await shell(upgrade, { cwd: ROOT });
    for (const count of [1, 2, 3]) {
      const before = witness.acknowledged.length;
      await until(`${count} pods are upgraded`, () => release.readyExcept(old) >= count);
      assert.ok(witness.acknowledged.length > before, `no write succeeded while pod ${3 - count} was upgraded`);
    }
    assert.deepEqual(await witness.verify(), memberIds);
  });

  await step("no acknowledged write is lost when the node loses power", async () => {
    const old = release.containers;
    // containerd cannot restart a pod whose CNI cache file is torn. The members' volumes are other file systems.
    await guest.run("sync --file-system /");
    await guest.cutPower();
    await guest.boot();
    await until("all members run again", () => release.readyExcept(old) === 3);
    assert.deepEqual(await witness.verify(), memberIds);
  });

  await step("the manual's kubectl port-forward serves a read", async () => {
    const [forward = "", read = ""] = commandsOf(new Section("kubernetes", "Run CLI commands").next());
    await using forwarder = new RunningProgram("bash", ["-c", `exec ${forward.replace(/ &$/, "")}`]);
    await forwarder.prints("Forwarding from");
    const timeouts = { ETCDCTL_DIAL_TIMEOUT: "1m", ETCDCTL_COMMAND_TIMEOUT: "1m" };
    const env = { ...timeouts, PATH: `${path.dirname(KEELSON)}:${process.env["PATH"]}` };
    const output = await until("the read succeeds", () => shell(read, { env }));
    assert.ok(output.includes(witness.acknowledged[0] ?? assert.fail("nothing was written")), output);
  });
  await shell(`helm uninstall keelson ${HELM_TIMEOUT}`);
}

async function testNewInstallation(release: Release): Promise<void> {
  const inPod = (script: string) =>
    shell('kubectl exec keelson-0 -- node --print "$SCRIPT"', { env: { SCRIPT: script } });
  const readInPod = (file: string) => inPod(`fs.readFileSync("${file}", "utf8")`);
  const pod = (field: string) => shell(`kubectl get pod keelson-0 --output=jsonpath={${field}}`);

  await step("the manual's commands install the chart under the restricted Pod Security Standard", async () => {
    await assert.rejects(shell(`kubectl run unrestricted --image=${IMAGE} --dry-run=server`), /violates PodSecurity/);
    await shell('"$KEELSON" cert ca --dir=.', { env: { KEELSON } });
    await issueCertificate(release, "first");
    const [, , install = "", put = ""] = commandsOf(new Section("kubernetes", "Install").next());
    const values = "replicas=1,clients.tlsSecret=tls,peers.tlsSecret=tls";
    await shell(`${install} --set ${values} ${HELM_TIMEOUT}`, { cwd: ROOT });
    assert.equal(await until("the manual's put succeeds", () => shell(put)), "OK");
  });

  await step("the security context is in force", async () => {
    const status = await readInPod("/proc/1/status");
    for (const line of [/^Uid:(\t65532){4}$/m, /^CapBnd:\t0+$/m, /^NoNewPrivs:\t1$/m, /^Seccomp:\t2$/m])
      assert.match(status, line);
    await assert.rejects(inPod('fs.writeFileSync("/tmp/file", "")'), /EROFS/);
  });

  await step("both ports serve a renewed Secret, without a restart", async () => {
    const [before, address] = [release.containers, await pod(".status.podIP")];
    const serial = await issueCertificate(release, "second");
    await shell("kubectl annotate pod keelson-0 renewed=true"); // makes the kubelet update the files at once
    for (const port of [2379, 2380]) {
      const connect = `openssl s_client -connect ${address}:${port} -cert second.crt -key second.key`;
      const served = async () => new X509Certificate(await shell(connect)).serialNumber;
      await until(`port ${port} serves the new certificate`, async () => (await served()) === serial);
    }
    assert.deepEqual(release.containers, before);
    assert.equal(await pod("..restartCount"), "0");
  });

  await step("the memory limit is in force, and a command that exceeds it kills the member", async () => {
    assert.equal(await inPod("process.constrainedMemory()"), String(2 ** 30));
    await assert.rejects(inPod("Buffer.alloc(2 ** 30, 1).length"), /exit code 137/);
    await until("the member is OOMKilled", async () => (await pod("..terminated.reason")).includes("OOMKilled"));
  });
}

/** Creates or updates the Secret `tls`, and returns the serial number of its new certificate. */
async function issueCertificate({ serviceHost, namespace }: Release, name: string): Promise<string> {
  const script = `
    "$KEELSON" cert member ${name} --dir=. --host='${serviceHost},*.keelson-peers.${namespace}.svc.cluster.local'
    kubectl create secret generic tls --from-file=ca.crt,tls.crt=${name}.crt,tls.key=${name}.key \\
      --dry-run=client --output=yaml | kubectl apply --filename=-`;
  await shell(script, { env: { KEELSON } });
  return new X509Certificate(readFileSync(`${name}.crt`)).serialNumber;
}

/** Creates a namespace that enforces the restricted standard, and makes it the default for Helm and kubectl. */
async function enterNamespace(api: Api, name: string): Promise<Release> {
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  await api.call("POST", "/api/v1/namespaces", { metadata: { name, labels } });
  await shell(`kubectl config set-context --current --namespace=${name}`);
  await until("the namespace has a service account", () => shell("kubectl get serviceaccount default"));
  return new Release(api, name);
}

/** The members of the Helm release `keelson`, as the kubelet reports them. */
class Release {
  readonly namespace: string;
  readonly serviceHost: string;
  readonly #pods: ReadonlyMap<string, Pod>;

  constructor(api: Api, namespace: string) {
    this.namespace = namespace;
    this.serviceHost = `keelson.${namespace}.svc.cluster.local`;
    this.#pods = api.mirror<Pod>(`/api/v1/namespaces/${namespace}/pods`);
  }

  get pods(): readonly Pod[] {
    const members = [...this.#pods.values()].filter(({ metadata }) => /^keelson-\d$/.test(metadata.name));
    return members.sort((a, b) => a.metadata.name.localeCompare(b.metadata.name));
  }

  /** The IDs of the members' containers. Every restart changes the ID. */
  get containers(): readonly (string | undefined)[] {
    return this.pods.map(containerOf);
  }

  /** Counts the ready pods whose container is not among `old`. */
  readyExcept(old: readonly (string | undefined)[]): number {
    return this.pods.filter((pod) => isReady(pod) && !old.includes(containerOf(pod))).length;
  }
}

function containerOf({ status }: Pod): string | undefined {
  return status.containerStatuses?.[0]?.containerID;
}

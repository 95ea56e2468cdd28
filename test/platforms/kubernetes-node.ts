// A Kubernetes cluster of one node. The guest runs containerd, the kubelet and kube-proxy, and its volumes are virtual
// disks. The control plane and CoreDNS run on the host, which reaches pods and Services through the guest.
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import type { Api } from "../deploy/kubernetes/api.ts";
import { startControlPlane } from "../deploy/kubernetes/control-plane.ts";
import { RunningProgram } from "../support/run-program.ts";
import { GUEST_ADDRESS, GUEST_BUILD, type Guest, HOST_ADDRESS, prepareGuest, withGuest } from "./guest.ts";
import { type ImageContent, writeImageArchive } from "./image-archive.ts";
import { shell, step, until } from "./part.ts";

/** join-node.sh uses the same network. */
const POD_NETWORK = "10.244.0.0/24";
const SERVICE_NETWORK = "10.96.0.0/24";
/** For the four members and the two backup volumes of kubernetes.ts. */
const VOLUMES = Array.from({ length: 6 }, (_, index) => `volume-${index}`);
const VOLUME_GIB = 16;

/** Responses are cached for 30 seconds, as the chart's dnsCacheSeconds assumes. Nothing is forwarded. */
const COREFILE = `. {
  kubernetes cluster.local {
    kubeconfig {$KUBECONFIG}
    ttl 30
  }
  cache 30
}`;

const DIAGNOSTICS = `
  kubectl get nodes,pods,persistentvolumeclaims --output=wide
  kubectl events --types=Warning
  kubectl logs --selector=app.kubernetes.io/instance --prefix --tail=10 --ignore-errors`;

/** Puts the node's programs, its configuration and `images` among the guest's files. */
export async function prepareNode(images: Readonly<Record<string, ImageContent>>): Promise<void> {
  await prepareGuest();
  cpSync(new URL("join-node.sh", import.meta.url), "files/join-node.sh");
  await shell('cp --dereference "$(command -v kubelet)" "$(command -v kube-proxy)" files/');
  mkdirSync("pause");
  cpSync(`${GUEST_BUILD}/busybox`, "pause/busybox");
  const pause = { config: { User: "65535", Entrypoint: ["/busybox", "sleep", "inf"] }, layers: ["pause"] };
  await writeImageArchive("files/images.tar", { ...images, "registry.example/pause:1": pause });
}

/** Starts the cluster, and runs `test`, whose Helm and kubectl commands find the cluster through the environment. */
export async function withCluster(test: (guest: Guest, api: Api) => Promise<void>): Promise<void> {
  await using controlPlane = await startControlPlane({
    apiServerFlags: [
      "--bind-address=0.0.0.0",
      `--service-cluster-ip-range=${SERVICE_NETWORK}`,
      "--kubelet-preferred-address-types=InternalIP",
    ],
    controllers: ["*"],
  });
  const { api, env, failed, onFailure } = controlPlane;
  Object.assign(process.env, env);
  writeFileSync("Corefile", COREFILE);
  await using dns = new RunningProgram("coredns", []);
  dns.ended().then(() => onFailure(new Error(`CoreDNS exited:\n${dns.output}`)), onFailure);
  await shell(`
    kubectl config view --flatten | sed s/127.0.0.1/${HOST_ADDRESS}/ >files/kubeconfig
    kubectl config set-cluster test --kubeconfig=files/kubeconfig --tls-server-name=kubernetes
    echo nameserver ${HOST_ADDRESS} >resolv.conf && mount --bind resolv.conf /etc/resolv.conf`);
  await createVolumes(api);

  const diagnostics = "journalctl --unit=kubelet --unit=kube-proxy --lines=20";
  await withGuest({ diagnostics, volumes: VOLUMES }, async (guest) => {
    try {
      await Promise.race([join(guest).then(() => test(guest, api)), failed]);
    } catch (error) {
      console.error(await shell(`{ ${DIAGNOSTICS}\n} 2>&1 || true`));
      throw error;
    }
  });
}

function join(guest: Guest): Promise<void> {
  return step("the guest joins the cluster as a node", async () => {
    for (const network of [POD_NETWORK, SERVICE_NETWORK]) await shell(`ip route add ${network} via ${GUEST_ADDRESS}`);
    await guest.run("bash join-node.sh");
    await until("the node is ready", () => shell("kubectl wait node/guest --for=condition=Ready --timeout=0"));
    await until("kube-proxy is healthy", async () => (await fetch(`http://${GUEST_ADDRESS}:10256/healthz`)).ok);
  });
}

/** Creates empty disks, which the kubelet formats, in the default storage class. */
async function createVolumes(api: Api): Promise<void> {
  await api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
    metadata: { name: "local", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
    provisioner: "kubernetes.io/no-provisioner",
    volumeBindingMode: "WaitForFirstConsumer",
  });
  const onGuest = { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: ["guest"] }] };
  for (const name of VOLUMES) {
    await shell(`truncate --size=${VOLUME_GIB}G ${name}.disk`);
    await api.call("POST", "/api/v1/persistentvolumes", {
      metadata: { name },
      spec: {
        storageClassName: "local",
        accessModes: ["ReadWriteOnce"],
        capacity: { storage: `${VOLUME_GIB}Gi` },
        local: { path: `/dev/disk/by-id/virtio-${name}`, fsType: "ext4" },
        nodeAffinity: { required: { nodeSelectorTerms: [onGuest] } },
      },
    });
  }
}

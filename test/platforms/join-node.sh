#!/usr/bin/env bash
# Runs in the guest, and makes it a Kubernetes node that also starts after a power cut. kubernetes-node.ts provides the
# files in /mnt, and the DNS server.
set -euo pipefail
pod_network=10.244.0.0/24
mkdir -p /etc/containerd /etc/cni/net.d

cat >/etc/containerd/config.toml <<'END'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.example/pause:1"
  cni = {bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d"}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = {SystemdCgroup = true}
END

cat >/etc/cni/net.d/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "$pod_network"}}]}
END

cat >/etc/kubelet.yaml <<'END'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}} # the network is private
authorization: {mode: AlwaysAllow}
cgroupDriver: systemd
clusterDNS: [10.0.0.2]
clusterDomain: cluster.local
nodeLeaseDurationSeconds: 10 # renewed in time for the control plane, whose clock is faster than the guest's
resolvConf: ""
END

# add_service NAME AFTER SETTING...
add_service() {
  printf '%s\n' '[Unit]' "After=$2" '[Install]' WantedBy=multi-user.target '[Service]' "${@:3}" \
    >"/etc/systemd/system/$1.service"
}
# A bridge without a fixed MAC address adopts a port's address, and changes it when that port is removed.
add_service pod-network containerd.service Type=oneshot 'ExecStart=modprobe --all br_netfilter nf_conntrack' \
  'ExecStart=sysctl net.ipv4.ip_forward=1' 'ExecStart=ip link add cni0 address 02:00:00:00:00:01 type bridge'
add_service kubelet pod-network.service \
  'ExecStart=/mnt/kubelet --config=/etc/kubelet.yaml --kubeconfig=/mnt/kubeconfig --node-ip=10.0.0.1 --housekeeping-interval=60s'
add_service kube-proxy pod-network.service \
  "ExecStart=/mnt/kube-proxy --kubeconfig=/mnt/kubeconfig --cluster-cidr=$pod_network"

systemctl enable containerd pod-network kubelet kube-proxy
systemctl start containerd
ctr --namespace k8s.io images import /mnt/images.tar
systemctl start pod-network kubelet kube-proxy
sync

#!/usr/bin/env bash
# Builds the Debian guest: DIRECTORY/disk, its kernel and initrd, and a static busybox. Does nothing if DIRECTORY exists.
# DIRECTORY appears only when it is complete. Everything else in its parent is deleted: earlier and interrupted builds.
# Usage: build-guest.sh DIRECTORY
set -euo pipefail

target=$1
[ ! -d "$target" ] || exit 0
cache=$(dirname "$target")
rm -rf --one-file-system "$cache"
mkdir -p "$cache/result"
cd "$cache"

packages=(
  linux-image-cloud-amd64 systemd-sysv udev dbus kmod procps e2fsprogs iproute2 iptables libstdc++6 libatomic1
  docker.io docker-cli docker-compose containerd containernetworking-plugins busybox-static etcd-client
)
# shellcheck disable=SC2016 # apt expands the field
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' 'Identifier: Packages' | sed -n 1p)
debootstrap --force-check-gpg --variant=minbase --include="$(IFS=, && echo "${packages[*]}")" trixie root \
  "${mirror:?apt has no package list of Debian: run apt-get update}"

echo guest >root/etc/hostname
echo 127.0.0.1 localhost guest >root/etc/hosts
: >root/etc/resolv.conf
echo '/dev/disk/by-id/virtio-files /mnt ext4 ro' >root/etc/fstab

cat >root/etc/systemd/network/eth0.network <<'END'
[Match]
Name=eth0
[Network]
Address=10.0.0.1/24
Gateway=10.0.0.2
LinkLocalAddressing=no
END

# Each connection gets a root shell. Only the test can connect, because both are in a private network namespace.
cat >root/etc/systemd/system/shell.socket <<'END'
[Socket]
ListenStream=1000
Accept=yes
[Install]
WantedBy=sockets.target
END
cat >root/etc/systemd/system/shell@.service <<'END'
[Service]
ExecStart=-/bin/bash
StandardInput=socket
User=root
END

# Each part starts only the engine that it tests. Periodic maintenance would compete with the tests for the CPU.
systemctl --root=root enable systemd-networkd.service shell.socket
systemctl --root=root disable docker.service docker.socket containerd.service
systemctl --root=root mask timers.target

rm -rf root/var/cache/apt
cp root/boot/vmlinuz-* result/kernel
cp root/boot/initrd.img-* result/initrd
cp root/usr/bin/busybox result/
mke2fs -q -t ext4 -d root result/disk 12G
rm -rf --one-file-system root
sync --file-system result
mv result "$target"

#!/bin/bash
# One step of an image's build: build.sh STEP, as root, in the build's folder and in namespaces of its own (builder.ts).
# The folder has swarm.tgz, and NVIDIA's packages in nvidia/. MIRROR is Debian's archive.
set -euo pipefail
shopt -s nullglob
umask 022
export SOURCE_DATE_EPOCH=1767225600 LC_ALL=C TZ=UTC
here=$(dirname "$(realpath "$0")")
drivers=(nvidia/*.deb)
hostname swarm

bootstrap() {
  mmdebstrap --mode=root --variant=apt --dpkgopt=force-unsafe-io --include="$2" \
    --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    trixie "$1" "deb $MIRROR trixie main"
}

# inside FOLDER COMMAND…: with this machine's name servers and CA certificates, but none of its other settings.
inside() {
  unshare --mount --pid --fork --kill-child bash -ec '
    cd "$0"
    mount -t proc proc proc; mount --rbind /dev dev; mount -t tmpfs tmpfs run
    mkdir run/build run/scripts; mount --rbind .. run/build; mount --bind -o ro "$1" run/scripts; shift
    cp /etc/ssl/certs/ca-certificates.crt run/ca.crt
    cp /etc/resolv.conf run/resolv.conf; ln -sf ../run/resolv.conf etc/resolv.conf
    exec chroot . env -i -C /run/build HOME=/root LC_ALL=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin \
      DEBIAN_FRONTEND=noninteractive SOURCE_DATE_EPOCH=$SOURCE_DATE_EPOCH PYTHONHASHSEED=0 \
      NODE_EXTRA_CA_CERTS=/run/ca.crt SSL_CERT_FILE=/run/ca.crt PIP_CERT=/run/ca.crt "$@"' "$1" "$here" "${@:2}"
}

step_system() {
  local jobs=ca-certificates,g++,git,python3-dev,python3-venv,libatomic1,procps
  local sandbox=bubblewrap,iproute2,nftables,wireguard-tools,wireguard-go
  bootstrap root "$jobs,$sandbox,busybox,cryptsetup-bin,e2fsprogs,kmod,mtools,tpm2-tools"
}

# The programs that pack the image come from the same archive, so that this machine's versions do not matter.
step_tools() {
  bootstrap tools ca-certificates,cpio,cryptsetup-bin,dosfstools,erofs-utils,fdisk,kmod,mtools,systemd-boot-efi,systemd-ukify,xz-utils,zstd
  # Unpacked, since its installation would make an initramfs.
  inside tools bash -ec '
    apt-get update --error-on=any
    apt-get download $(apt-cache depends linux-image-amd64 | sed -n "s/^ *Depends: //p")
    dpkg-deb --extract linux-image-*.deb kernel'
}

# Untested. DKMS would sign with a new key in each build.
step_nvidia() {
  mkdir -p root/etc/dkms/framework.conf.d
  echo sign_file=/nonexistent > root/etc/dkms/framework.conf.d/unsigned.conf
  inside root apt-get update --error-on=any
  inside root apt-get install --yes --no-install-recommends linux-headers-amd64 "${drivers[@]/#/./}"
  if [ -z "$(find root/usr/lib/modules -name 'nvidia*uvm.ko*')" ]; then
    echo "these packages built no kernel module; add NVIDIA's DKMS package" >&2
    exit 1
  fi
  rm -rf root/boot/* root/var/lib/dkms
}

step_swarm() {
  npm install --global --prefix "$PWD/root/usr/local" --ignore-scripts --include=optional --no-audit --no-fund ./swarm.tgz
}

# Compiled files contain the path in which setup builds, and so its pid. In a new pid namespace that is always 1.
step_python() {
  inside root env XDG_DATA_HOME=/opt SWARM_PYTHON=3.11 swarm setup --json
  chmod 755 root/opt/swarm
  # On a read-only root, Python would compile its library at each start. pip has compiled asyncssh in a random folder.
  inside root bash -ec 'all=/opt/swarm/environments
    $all/python-3.11-*/bin/python3.11 -m compileall -qf -x "/tests?/" --invalidation-mode unchecked-hash \
      $all/python-3.11-*/lib/python3.11 $all/asyncssh-*'
}

step_pack() {
  inside tools bash /run/scripts/pack.sh
}

"step_$1"

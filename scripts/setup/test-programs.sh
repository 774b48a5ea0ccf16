#!/usr/bin/env bash
# Installs the programs that tests need beyond `npm run setup`, if run as root on Debian. Elsewhere it prints the commands.
# With the argument `gate`, it leaves out the large programs that only other parts run.
# A test whose program is missing is skipped, and its title says so. The status is 1 if a Debian package is missing.
set -uo pipefail
cd "$(dirname "$(realpath "$0")")/../.."
PATH=$PATH:/usr/sbin:/sbin
cache=${XDG_CACHE_HOME:-$HOME/.cache}

# Each Debian package, with a program or a path that shows that it is there.
declare -A PACKAGES=(
  [binutils]=objdump
  [buildah]=/usr/bin/buildah
  [chromium]=${CHROMIUM:-/usr/bin/chromium}
  [containerd]=/usr/bin/containerd
  [containernetworking-plugins]=/usr/lib/cni
  [curl]=curl
  [debootstrap]=/usr/sbin/debootstrap
  [default-jre-headless]=/usr/bin/java
  [docker-registry]=docker-registry
  [g++]=g++
  [git]=git
  [iptables]=iptables-legacy
  [libgmp-dev]=/usr/include/$(uname -m)-linux-gnu/gmp.h
  [lsof]=lsof
  [make]=/usr/bin/make
  [musl]=/lib/ld-musl-$(uname -m).so.1
  [openssh-client]=ssh
  [openssh-server]=/usr/sbin/sshd
  [openssh-sftp-server]=/usr/lib/openssh/sftp-server
  [openssl]=openssl
  [procps]=ps
  [prometheus]=promtool
  [python3]=/usr/bin/python3
  [python3-dev]=/usr/bin/python3-config
  [rsync]=rsync
  [skopeo]=skopeo
  [strace]=strace
  [swtpm]=swtpm
  [systemd]=systemd-analyze
  [tcsh]=tcsh
  [tini]=/usr/bin/tini
  [tinyproxy]=tinyproxy
  [tpm2-tools]=tpm2_quote
  [ufw]=ufw
  [xz-utils]=xz
  [zsh]=zsh
)
# Debian enables a server of the same name with each of these. Tests start their own.
SERVERS=' containerd docker-registry prometheus tinyproxy '

has() { if [[ $1 == /* ]]; then [ -e "$1" ]; else command -v "$1" >/dev/null; fi; }

may_install() { [ "$EUID" -eq 0 ] && [ -e /etc/debian_version ]; }

# provide WHAT ADVICE COMMAND…: runs the command, or else prints the advice.
provide() {
  if may_install; then
    echo "installing for the tests: $1" >&2
    "${@:3}" >/dev/null && return
  fi
  printf 'missing for some tests: %s\n  %s\n' "$1" "$2" >&2
  return 1
}

updated=
update() { [ -n "$updated" ] || { apt-get update -q && updated=1; }; }

install_packages() {
  update || return
  (
    # With this policy, no package starts its service.
    policy=/usr/sbin/policy-rc.d
    if [ ! -e $policy ]; then
      trap 'rm -f $policy' EXIT
      printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy || exit
    fi
    DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends --no-remove -o DPkg::Lock::Timeout=300 "$@"
    status=$?
    for package; do
      [[ $SERVERS != *" $package "* ]] || systemctl --quiet disable "$package.service"
      [ "$package" != openssh-server ] || systemctl --quiet disable ssh.service
    done
    exit $status
  )
}

unpack_slurm() { update && testnet/clusters/slurm/unpack.sh; }

# from_conda_forge WHAT PREFIX PACKAGE…
from_conda_forge() {
  local command=(micromamba create -qy -p "$2" -c conda-forge "${@:3}")
  provide "$1" "${command[*]}" "${command[@]}"
}

missing=()
for package in "${!PACKAGES[@]}"; do has "${PACKAGES[$package]}" || missing+=("$package"); done
[ "${#missing[@]}" -eq 0 ] ||
  provide "${missing[*]}" "sudo apt-get install --no-install-recommends ${missing[*]}" install_packages "${missing[@]}"
status=$?
[ "${1-}" != gate ] || exit $status

has "$cache/swarm-slurm" || provide Slurm testnet/clusters/slurm/unpack.sh unpack_slurm

# Debian has neither an S3 server nor a whole Kubernetes.
has "$cache/swarm-seaweedfs/bin/weed" || { has weed && has rclone; } ||
  from_conda_forge 'SeaweedFS and rclone' "$cache/swarm-seaweedfs" seaweedfs rclone
has "$HOME/.cache/swarm-kubernetes/bin/kubelet" ||
  from_conda_forge Kubernetes "$HOME/.cache/swarm-kubernetes" kubernetes-{server,node,client,helm} etcd
has "$cache/swarm-ollama/bin/ollama" || from_conda_forge Ollama "$cache/swarm-ollama" 'ollama=*=cpu*'
exit $status

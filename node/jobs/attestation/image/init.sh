#!/bin/bash
# Process 1 of a provider image: prepares the machine, runs one node, and powers off when that ends.
set -uo pipefail
shopt -s nullglob
export PATH=/usr/local/bin:/usr/sbin:/usr/bin LC_ALL=C DM_DISABLE_UDEV=1
. /usr/lib/swarm-image/operator-input.sh
operator_disk=''
# It belongs to no account and to no job.
fat_uid=990

# The operator's file system is read neither by the kernel nor by root.
fat() {
  timeout 60 setpriv --reuid=$fat_uid --regid=$fat_uid --clear-groups --no-new-privs \
    env MTOOLS_SKIP_CHECK=1 "$1" -i "$operator_disk" "${@:2}"
}

# All that the operator learns. It must never contain output of the node, which may tell of jobs.
report() {
  [ -z "$operator_disk" ] || echo "$1" | fat mcopy -o - ::status
  [ -z "$operator_disk" ] || sync "$operator_disk"
}

finish() {
  report "$1"
  busybox poweroff -f
  exit 1
}

mount_memory() {
  mkdir -p /dev/pts /dev/shm &&
    ln -s /proc/self/fd /dev/fd &&
    ln -s fd/0 /dev/stdin && ln -s fd/1 /dev/stdout && ln -s fd/2 /dev/stderr &&
    mount -t devpts -o gid=5,mode=620,ptmxmode=666 devpts /dev/pts &&
    mount -t tmpfs -o nosuid,nodev,mode=755 tmpfs /run &&
    mount -t tmpfs -o nosuid,nodev tmpfs /dev/shm &&
    mount -t tmpfs -o nosuid,nodev tmpfs /tmp &&
    mount -t cgroup2 cgroup2 /sys/fs/cgroup &&
    mount -t securityfs securityfs /sys/kernel/security &&
    mkdir -m 700 /run/cryptsetup /run/private &&
    touch /run/resolv.conf
}

load_drivers() {
  local device
  for device in /sys/bus/pci/devices/*; do
    [[ $(< "$device/class") != 0x02* ]] || modprobe -q "$(< "$device/modalias")"
  done
  modprobe -qa virtio_net virtio_rng hv_netvsc dm-crypt dm-integrity ext4 tun loop
  # Untested. There is no udev, so NVIDIA's programs make the device files.
  if command -v nvidia-smi; then modprobe -a nvidia nvidia-uvm && nvidia-smi && nvidia-modprobe -u -c=0; fi
}

lock_kernel() {
  local lockdown=/sys/kernel/security/lockdown
  grep -qF '[confidentiality]' $lockdown || echo confidentiality > $lockdown || return 1
  sysctl -q kernel.sysrq=0 kernel.kexec_load_disabled=1 kernel.dmesg_restrict=1 kernel.core_pattern='|/bin/false' \
    fs.protected_symlinks=1 fs.protected_hardlinks=1
}

find_operator_disk() {
  local found
  for _ in {1..30}; do
    found=$(blkid -c /dev/null -t LABEL=SWARM -o device)
    [ -z "$found" ] || break
    sleep 1
  done
  [ -b "$found" ] && [ "$(blkid -c /dev/null -s TYPE -o value "$found")" = vfat ] && chown $fat_uid "$found" &&
    operator_disk=$found
}

# Copies a file of the operator into memory. Fails if there is none.
fetch() {
  fat mdir -b "::$1" || return 1
  fat mtype "::$1" | head -c 16384 > "/run/private/$1"
  return 0
}

write_identity() {
  HOME=/run/private swarm attest identify > /run/private/machine.json &&
    fat mcopy -o - ::machine.json < /run/private/machine.json
}

start_network() {
  local device links=() link
  hostname swarm
  ip link set lo up
  mac=''
  if fetch network; then
    read_network /run/private/network ||
      finish 'failed: the file network needs a line address=IP/BITS, and may have gateway=IP, dns=IP and mac=MAC'
  fi
  for device in /sys/class/net/*/device; do
    link=$(basename "${device%/device}")
    [[ -n $mac && $(< "/sys/class/net/$link/address") != "$mac" ]] || links+=("$link")
  done
  [ ${#links[@]} -gt 0 ] || finish 'failed: found no network card, or none with this mac'
  if [ -f /run/private/network ]; then
    ip link set "${links[0]}" up && use_network "${links[0]}" || finish 'failed: the kernel refused the address or the gateway'
    return
  fi
  for link in "${links[@]}"; do
    ip link set "$link" up
    busybox udhcpc -f -i "$link" -s /usr/lib/swarm-image/lease.sh &
  done
  for _ in {1..90}; do
    [ -z "$(ip -4 address show scope global)" ] || return 0
    sleep 1
  done
  finish 'failed: no answer from DHCP; check the cable, or add the file network'
}

# Only a partition with this name is ever overwritten.
open_scratch() {
  local marked device bytes
  mapfile -t marked < <(grep -lx PARTNAME=swarm-scratch /sys/class/block/*/uevent)
  [ ${#marked[@]} = 1 ] || finish "failed: exactly one GPT partition must be named swarm-scratch, not ${#marked[@]}"
  device=/dev/$(basename "${marked[0]%/uevent}")
  local secrets=(--header /run/private/header --key-file /run/private/key)
  # The key is random, so it needs no stretching. Without a wipe, which takes hours on a large disk, a block cannot be read
  # before it has been written. So the file system gets whole blocks, no backup superblocks and no lazy inode tables.
  head -c 64 /dev/urandom > /run/private/key &&
    cryptsetup luksFormat --batch-mode --type luks2 "${secrets[@]}" --pbkdf pbkdf2 --pbkdf-force-iterations 1000 \
      --cipher aes-xts-plain64 --integrity hmac-sha256 --integrity-no-wipe --sector-size 4096 "$device" &&
    cryptsetup open "${secrets[@]}" --integrity-no-journal "$device" scratch &&
    rm /run/private/key /run/private/header &&
    bytes=$(blockdev --getsize64 /dev/mapper/scratch) &&
    dd if=/dev/zero of=/dev/mapper/scratch bs=1M count=1 oflag=direct &&
    dd if=/dev/zero of=/dev/mapper/scratch bs=1M count=1 seek=$((bytes - 1048576)) oflag=direct,seek_bytes &&
    mkfs.ext4 -qF -b 4096 -i 65536 -m 0 -O ^has_journal,^resize_inode,sparse_super2 \
      -E nodiscard,lazy_itable_init=0,num_backup_sb=0 /dev/mapper/scratch &&
    mount -t ext4 -o nosuid,nodev,noatime,errors=panic /dev/mapper/scratch /var/lib/swarm &&
    mkdir -m 1777 /var/lib/swarm/tmp &&
    mount --bind /var/lib/swarm/tmp /tmp &&
    mount --bind /var/lib/swarm/tmp /var/tmp
}

# These are all of the node's settings. Other Pythons would be installed into the read-only root.
run_node() {
  env -i PATH="$PATH" LANG=C.UTF-8 HOME=/var/lib/swarm XDG_DATA_HOME=/opt COPY_OF_SWARM=/usr/local/lib/node_modules/swarm \
    SWARM_DATA_DIR=/var/lib/swarm/node SWARM_ENVIRONMENTS_DIR=/var/lib/swarm/environments \
    SWARM_JOIN_TOKEN_FILE=/run/private/token \
    swarm start --sandbox full --allow me --no-mdns --no-map-ports --no-public-dht --no-install-pythons \
    > /var/lib/swarm/node.out 2> /var/lib/swarm/node.log &
  local node=$!
  while kill -0 $node && ! grep -q '^running' /var/lib/swarm/node.{out,log}; do sleep 2; done
  kill -0 $node || finish 'failed: the node did not start; the token may be incomplete, expired or revoked'
  report running
  wait $node
  finish "stopped: the node exited with code $?"
}

mount_memory || finish ''
load_drivers
find_operator_disk || finish ''
lock_kernel || finish 'failed: the kernel could not be locked down'
report starting
write_identity || finish 'failed: machine.json could not be written; this needs a TPM 2.0, and space on this disk'
fetch token || finish 'identified: wrote machine.json; add the file token to run jobs'
is_token /run/private/token || finish 'failed: the file token must contain only the output of swarm token create --attested'
start_network
open_scratch || finish 'failed: the partition swarm-scratch could not be encrypted and mounted'
run_node

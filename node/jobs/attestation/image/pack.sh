#!/bin/bash
# Turns the folders root and kernel into image.efi and disk.img, the same bytes each time. build.sh runs it among its tools.
set -euo pipefail
shopt -s nullglob
here=$(dirname "$0")
version=$(ls kernel/usr/lib/modules)
uuid=53574152-4d00-4000-8000-00000000000
mib=$((1024 * 1024))

add_files() {
  mkdir -p root/usr/lib/modules root/var/lib/swarm
  cp -a kernel/usr/lib/modules/. root/usr/lib/modules
  # A provider needs none of these drivers. NVIDIA's may need those for graphics.
  local drivers=root/usr/lib/modules/$version/kernel/drivers
  rm -rf "$drivers"/../{sound,net/bluetooth} "$drivers"/{bluetooth,firewire,media,net/wireless,staging,thunderbolt}
  [ -d nvidia ] || rm -rf "$drivers/gpu"
  # tpm2-tools and util-linux bring these along, though nothing would start them.
  rm -rf root/{etc,usr/lib}/systemd root/usr/bin/{systemctl,systemd-*} root/usr/sbin/{agetty,getty,sulogin}
  depmod --basedir root/usr "$version"
  install -D -t root/usr/lib/swarm-image "$here"/{init,lease,operator-input}.sh
  echo swarm > root/etc/hostname
  echo '127.0.0.1 localhost swarm' > root/etc/hosts
  ln -sf ../run/resolv.conf root/etc/resolv.conf
  echo 'deb https://deb.debian.org/debian trixie main' > root/etc/apt/sources.list
}

# What tells of the machine or the time of the build.
remove_traces() {
  rm -rf root/{root,tmp,var/log,var/cache,var/lib/apt/lists}/{*,.[!.]*} root/etc/machine-id \
    root/usr/local/lib/node_modules/swarm/node_modules/.cache
  # Python wrote these on import, with the times of their sources. setup's own have hashes in place of times.
  python3 - <<'END'
import pathlib
for path in pathlib.Path("root/opt").rglob("*.pyc"):
    if path.read_bytes()[4] == 0:
        path.unlink()
END
  find root/opt -name __pycache__ -empty -delete
  find root -type f -perm /6000 -exec chmod ug-s {} +
}

make_root() {
  rm -f root.img
  mkfs.erofs --quiet -b4096 -zlz4 -x-1 -T "$SOURCE_DATE_EPOCH" --all-time -U "${uuid}1" root.img root
  size=$(stat -c %s root.img)
  # A superblock would be input that nothing has measured.
  verity="--no-superblock --salt=- --hash=sha256 --data-blocks=$((size / 4096)) --hash-offset=$size"
  veritysetup format root.img root.img $verity --root-hash-file=root.hash
}

make_initrd() {
  local disks='virtio_pci virtio_blk virtio_scsi sd_mod nvme ahci hv_storvsc megaraid_sas mpt3sas'
  rm -rf early
  mkdir -p early/{bin,dev,modules,proc,root,run/cryptsetup,sys}
  cp root/usr/bin/busybox root/usr/sbin/veritysetup early/bin
  for library in $(ldd early/bin/* | grep -o '[[:space:]]/[^ ]*'); do install -D "$library" "early$library"; done
  for module in $(modprobe -d root/usr -S "$version" --show-depends -a $disks dm-verity erofs | awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
    xzcat "$module" > "early/modules/$(basename "$module" .xz)"
    basename "$module" .xz >> early/modules/order
  done
  echo "$(cat root.hash) $verity" > early/verity
  install "$here/early.sh" early/init
  find early -exec touch -hd "@$SOURCE_DATE_EPOCH" {} +
  (cd early && find . | sort | cpio --create --format=newc --reproducible --quiet) | zstd -q > initrd
}

make_kernel_image() {
  local options='console=null quiet panic=10 sysctl.kernel.sysrq=0 nohibernate pstore.backend=none intel_iommu=on'
  # NVIDIA's modules have no signature, so init raises lockdown after it has loaded them.
  [ -d nvidia ] || options+=' lockdown=confidentiality'
  ukify build --linux "kernel/boot/vmlinuz-$version" --uname "$version" --initrd initrd --os-release ID=swarm \
    --cmdline "$options" --output image.efi
}

make_disk() {
  local esp_mib=128 root_mib=$(($(stat -c %s root.img) / mib + 1))
  rm -rf esp esp.img disk.img
  install -D image.efi esp/EFI/BOOT/BOOTX64.EFI
  find esp -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
  mkfs.vfat --invariant -F 32 -C esp.img $((esp_mib * 1024))
  mcopy -s -m -i esp.img esp/EFI ::
  truncate -s $(((esp_mib + root_mib + 2) * mib)) disk.img
  sfdisk --quiet disk.img <<END
label: gpt
label-id: ${uuid}2
start=1MiB, size=${esp_mib}MiB, type=uefi, uuid=${uuid}3
size=${root_mib}MiB, type=linux, uuid=${uuid}4, name=swarm-root
END
  dd if=esp.img of=disk.img bs=1M seek=1 conv=notrunc,sparse status=none
  dd if=root.img of=disk.img bs=1M seek=$((esp_mib + 1)) conv=notrunc,sparse status=none
}

add_files
remove_traces
make_root
make_initrd
make_kernel_image
make_disk

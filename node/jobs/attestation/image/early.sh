#!/bin/busybox sh
# The initrd's init: opens the root with dm-verity. If it ends, the kernel panics; there is no shell to fall back to.
set -e
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
exec < /dev/null > /dev/null 2>&1
mount -t proc proc /proc
mount -t sysfs sys /sys
# Some refuse to load without their hardware.
for module in $(cat /modules/order); do insmod "/modules/$module" || true; done

for _ in $(seq 60); do
  found=$(grep -lx PARTNAME=swarm-root /sys/class/block/*/uevent | head -n 1)
  [ -z "$found" ] || break
  sleep 1
done
device=/dev/$(basename "$(dirname "$found")")
DM_DISABLE_UDEV=1 veritysetup open "$device" root "$device" $(cat /verity) --panic-on-corruption
mount -t erofs -o ro,nodev /dev/mapper/root /root
for folder in dev proc sys; do mount --move /$folder /root/$folder; done
# The kernel hands unknown options to init as variables.
exec env -i /bin/switch_root /root /usr/lib/swarm-image/init.sh

/** Runs a script inside the root file system of a powered-off guest, at native speed and with the host's network. */
import type { Shell } from '../shell.ts'

/** A command prefix that runs a program in new namespaces, so that its mounts and child processes end with it. */
export const UNSHARE_PREFIX = ['unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child', '--mount-proc']

/**
 * Uses pivot_root, because user namespaces cannot be created in a chroot. The script temporarily uses the host's CA
 * certificates.
 */
const PIVOT_ROOT_SCRIPT = `
disk=$1 script=$2 package=$3
mount -t tmpfs tmpfs /run; mkdir /run/guest; mount -o loop "$disk" /run/guest
[ -z "$package" ] || cp "$package" /run/guest/root/swarm.tgz
cd /run/guest; hostname guest
mount -t proc proc proc; mount --rbind /dev dev; mount --rbind /sys sys; mount -t tmpfs tmpfs run; mount -t tmpfs tmpfs tmp
cp /etc/ssl/certs/ca-certificates.crt run/ca.crt
echo "$RESOLVERS" > run/resolv.conf; mount --bind run/resolv.conf etc/resolv.conf
pivot_root . mnt; umount -l /mnt; cd /
exec env -i HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive PATH=/usr/local/bin:/usr/sbin:/usr/bin \\
  NODE_EXTRA_CA_CERTS=/run/ca.crt SSL_CERT_FILE=/run/ca.crt PIP_CERT=/run/ca.crt bash -ec "$script"`

export interface EnterOptions {
  /** A package file to copy to /root/swarm.tgz for the script. */
  package?: string
  /**
   * Set this if the script starts a node. It then runs without a network and in the host's PID namespace, as after a
   * boot.
   */
  startsNode?: true
}

export async function runInGuestDisk(
  shell: Shell,
  disk: string,
  script: string,
  options: EnterOptions = {}
): Promise<void> {
  const unshare = options.startsNode ? ['unshare', '--mount', '--uts', '--net'] : UNSHARE_PREFIX
  const program = `RESOLVERS=$(cat /etc/resolv.conf)${PIVOT_ROOT_SCRIPT}`
  await shell.run([...unshare, 'bash', '-ec', program, 'enter', disk, script, options.package ?? ''])
}

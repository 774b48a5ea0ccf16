/** Runs a script in the files of a guest that is switched off, at the speed of this machine and with its network. */
import type { Shell } from '../shell.ts'

/** The mounts and processes of the program end with it. */
export const CONTAINED = ['unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child', '--mount-proc']

/** Not chroot, in which no user namespace can be made. The guest trusts what this machine trusts, for the time being. */
const ENTER = `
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
  /** A package file, which the script finds as /root/swarm.tgz. */
  package?: string
  /** For a script that starts a node: without a network, and in this machine's pid namespace, as after a boot. */
  startsNode?: true
}

export async function enter(shell: Shell, disk: string, script: string, options: EnterOptions = {}): Promise<void> {
  const unshare = options.startsNode ? ['unshare', '--mount', '--uts', '--net'] : CONTAINED
  const program = `RESOLVERS=$(cat /etc/resolv.conf)${ENTER}`
  await shell.run([...unshare, 'bash', '-ec', program, 'enter', disk, script, options.package ?? ''])
}

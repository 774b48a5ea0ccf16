/**
 * Builds the base disk: an ordinary Debian machine with Node.js and a user account for its owner, but without Swarm.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { GUEST, HOST, INDEX_PORT, INTERNET } from '../addresses.ts'
import { printProgress, type Shell } from '../shell.ts'
import { cachedBuild } from './cache.ts'
import { UNSHARE_PREFIX, runInGuestDisk } from './enter.ts'

export const SUITES = { trixie: 'Debian 13', bookworm: 'Debian 12', testing: 'Debian testing' } as const
export type Suite = keyof typeof SUITES

export const OWNER = 'anna'

/** Points pip in a booted guest at the test's package index. */
export const PIP_CONF = `[global]\nindex-url = http://${INTERNET}:${INDEX_PORT}/simple\ntrusted-host = ${INTERNET}\n`

const FILES = {
  'etc/hostname': 'guest\n',
  'etc/hosts': '127.0.0.1 localhost\n127.0.1.1 guest\n',
  'etc/resolv.conf': `nameserver ${INTERNET}\n`,
  'etc/fstab': '/dev/vda / ext4 defaults 0 1\n',
  'etc/systemd/network/lan.network': `[Match]\nName=en*\n[Network]\nAddress=${GUEST}/24\nGateway=${HOST}\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n`,
  'etc/sudoers.d/owner': `${OWNER} ALL=(ALL) NOPASSWD: ALL\n`,
  'etc/dpkg/dpkg.cfg.d/fast': 'force-unsafe-io\npath-exclude /usr/share/doc/*\npath-exclude /usr/share/man/*\n',
  'etc/initramfs-tools/conf.d/small': 'MODULES=list\nCOMPRESS=zstd\nCOMPRESSLEVEL=1\n',
  'usr/share/initramfs-tools/modules.d/disk': 'virtio_pci\nvirtio_blk\next4\n'
}

const INSTALL_SCRIPT = `
printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
apt-get update
apt-get install -y --no-install-recommends linux-image-cloud-amd64 initramfs-tools zstd e2fsprogs \\
  systemd systemd-sysv udev dbus sudo openssh-server ufw apparmor procps kmod iproute2 needrestart polkitd
apt-get clean
useradd --create-home --shell /bin/bash ${OWNER}; chmod 700 /home/${OWNER}
systemctl enable systemd-networkd ssh

# Under emulation these cost minutes at a boot: AppArmor's profiles of programs that Swarm never starts, and chores.
find /etc/apparmor.d -maxdepth 1 -type f ! -name '*bwrap*' ! -name '*userns*' ! -name 'wg*' -delete
sed -i /pam_systemd/d /etc/pam.d/common-session /etc/pam.d/runuser-l
systemctl mask apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \\
  serial-getty@ttyS0.service getty@tty1.service getty-static.service
mkdir -p /etc/systemd/system-generators
for generator in /usr/lib/systemd/system-generators/*; do
  case $generator in *fstab*) ;; *) ln -s /dev/null "/etc/systemd/system-generators/\${generator##*/}" ;; esac
done`

/** ufw stays disabled until a scenario enables it. Its rules are added in a separate network namespace. */
const ALLOW_SSH = 'unshare --net ufw allow 22/tcp'

/** Returns a folder with `disk.img`, `vmlinuz`, `initrd` and root's ssh `key`. */
export async function baseSystem(shell: Shell, suite: Suite): Promise<string> {
  return await cachedBuild(`${suite}-base`, [JSON.stringify(FILES), INSTALL_SCRIPT, ALLOW_SSH], async (folder) => {
    const root = join(folder, 'root')
    const disk = join(folder, 'disk.img')
    const key = join(folder, 'key')
    printProgress(`${SUITES[suite]}: debootstrap`)
    await shell.run([...UNSHARE_PREFIX, 'debootstrap', '--variant=minbase', '--include=ca-certificates', suite, root])
    await shell.run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key])
    const files = { ...FILES, 'root/.ssh/authorized_keys': readFileSync(`${key}.pub`, 'utf8') }
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      rmSync(join(root, path), { force: true })
      writeFileSync(join(root, path), text)
    }
    // Install Node.js as if from nodejs.org, because Debian 12's own version is too old.
    copyFileSync(process.execPath, join(root, 'usr/local/bin/node'))
    await shell.run(['npm', 'install', '--global', '--prefix', join(root, 'usr/local'), 'npm@11'])
    await shell.run(['mke2fs', '-q', '-t', 'ext4', '-d', root, disk, '12G'])
    rmSync(root, { recursive: true })

    printProgress(`${SUITES[suite]}: installing the kernel, systemd, AppArmor and ufw`)
    await runInGuestDisk(shell, disk, `${INSTALL_SCRIPT}\n${ALLOW_SSH}`)
    const copyKernelScript =
      'mount -o loop,ro disk.img /mnt; cp /mnt/boot/vmlinuz-* vmlinuz; cp /mnt/boot/initrd.img-* initrd'
    await shell.run([...UNSHARE_PREFIX, 'sh', '-ec', copyKernelScript], { cwd: folder })
  })
}

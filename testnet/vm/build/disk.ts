/**
 * Installs Swarm on a copy of the base system, following docs/start/install.md. This happens before boot, because a
 * booted guest has no internet access.
 */
import { join } from 'node:path'
import { digestOfFile } from '../../../node/core/disk/file-bytes.ts'
import { NODE_FLAGS } from '../addresses.ts'
import { printProgress, type Shell } from '../shell.ts'
import { baseSystem, OWNER, type Suite, SUITES } from './base.ts'
import { cachedBuild } from './cache.ts'
import { runInGuestDisk } from './enter.ts'

export interface Disk {
  /** The folder with the kernel and the ssh key. */
  base: string
  image: string
}

const INSTALL_SCRIPT = 'npm install --global /root/swarm.tgz\nswarm setup'

/** Warms up a node in advance. Its first start copies and compiles its code, which takes minutes under emulation. */
const FIRST_START_SCRIPT = `
ip link set lo up; export SWARM_DATA_DIR=/tmp/first
trap 'swarm stop --force' EXIT
swarm start --detach --no-offer ${NODE_FLAGS.join(' ')}
swarm status; swarm service install --print; su - ${OWNER} -c 'swarm status' || true`

/**
 * Returns a cached disk with the package `packageFile` installed.
 * @param name the name of the cache entry
 */
export async function diskWithPackage(shell: Shell, suite: Suite, name: string, packageFile: string): Promise<Disk> {
  const base = await baseSystem(shell, suite)
  const folder = await cachedBuild(
    `${suite}-${name}`,
    [base, await digestOfFile(packageFile), INSTALL_SCRIPT],
    async (folder) => {
      printProgress(`${SUITES[suite]}: npm install --global and swarm setup (${name})`)
      const image = join(folder, 'disk.img')
      await copyDisk(shell, join(base, 'disk.img'), image)
      await install(shell, image, INSTALL_SCRIPT, packageFile)
    }
  )
  return { base, image: join(folder, 'disk.img') }
}

/** Runs a script that installs the package file /root/swarm.tgz. */
export async function install(shell: Shell, image: string, script: string, packageFile: string): Promise<void> {
  await runInGuestDisk(shell, image, script, { package: packageFile })
  await runInGuestDisk(shell, image, FIRST_START_SCRIPT, { startsNode: true })
}

export async function copyDisk(shell: Shell, from: string, to: string): Promise<void> {
  await shell.run(['cp', '--reflink=auto', from, to])
}

/** Installs Swarm on a copy of the base system, as docs/start/install.md says. A booted guest could not download anything. */
import { join } from 'node:path'
import { digestOfFile } from '../../../node/core/disk/file-bytes.ts'
import { NODE_FLAGS } from '../addresses.ts'
import { say, type Shell } from '../shell.ts'
import { baseSystem, OWNER, type Suite, SUITES } from './base.ts'
import { cached } from './cache.ts'
import { enter } from './enter.ts'

export interface Disk {
  /** The folder with the kernel and the ssh key. */
  base: string
  image: string
}

const INSTALL = 'npm install --global /root/swarm.tgz\nswarm setup'

/** A node's first start copies and compiles its code, which takes minutes under emulation. */
const FIRST_START = `
ip link set lo up; export SWARM_DATA_DIR=/tmp/first
trap 'swarm stop --force' EXIT
swarm start --detach --no-offer ${NODE_FLAGS.join(' ')}
swarm status; swarm service install --print; su - ${OWNER} -c 'swarm status' || true`

/** @param name of the cache's entry */
export async function diskWith(shell: Shell, suite: Suite, name: string, file: string): Promise<Disk> {
  const base = await baseSystem(shell, suite)
  const folder = await cached(`${suite}-${name}`, [base, await digestOfFile(file), INSTALL], async (folder) => {
    say(`${SUITES[suite]}: npm install --global and swarm setup (${name})`)
    const image = join(folder, 'disk.img')
    await copyDisk(shell, join(base, 'disk.img'), image)
    await install(shell, image, INSTALL, file)
  })
  return { base, image: join(folder, 'disk.img') }
}

/** Runs a script that installs the package file /root/swarm.tgz. */
export async function install(shell: Shell, image: string, script: string, file: string): Promise<void> {
  await enter(shell, image, script, { package: file })
  await enter(shell, image, FIRST_START, { startsNode: true })
}

export async function copyDisk(shell: Shell, from: string, to: string): Promise<void> {
  await shell.run(['cp', '--reflink=auto', from, to])
}

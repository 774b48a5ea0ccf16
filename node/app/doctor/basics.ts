/** Checks for every machine: the version of Node, the data folder and the clock. */
import { execFile } from 'node:child_process'
import { access, constants, lstat, stat, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { TYPED } from '../../core/installation.ts'
import { writableByOthers } from '../../core/store/folder-access.ts'
import { type Check, checkOf, fail, fine, warn } from './check.ts'
import { diskProblem } from '../../core/disk/unwritable.ts'
import { ownershipProblem } from '../../core/store/ownership.ts'

const execute = promisify(execFile)

/** The oldest Node that runs Swarm. */
const OLDEST_NODE = 24

/** With less, archives and results soon do not fit: one archive may take 512 MiB packed, and again unpacked. */
const LEAST_FREE_BYTES = 2 * 2 ** 30

/** With less, no node should run here: LevelDB alone writes 4 MiB at once. */
const FULL_BYTES = 16 * 2 ** 20

/** How far two clocks may differ for signed messages to be accepted (protocol/README.md, section 1). */
const ALLOWED_SKEW_SECONDS = 30

export const nodeVersion = checkOf('node-version', 'Node', 'requester', async () => {
  const major = Number(process.versions.node.split('.')[0])
  if (major >= OLDEST_NODE) return fine(process.version)
  return fail(
    `${process.version} is too old: ${OLDEST_NODE} or newer is needed`,
    `${TYPED.swarm} …   (it uses its bundled Node.js)`
  )
})

export const dataFolder = checkOf('data-folder', 'data folder', 'requester', async ({ config: { dataDir } }) => {
  const found = diskProblem(dataDir) ?? ownershipProblem(dataDir)
  if (found !== undefined) return fail(found.problem, found.fix)
  const stats = await lstat(dataDir).catch(() => undefined)
  if (stats === undefined) return await checkParent(dataDir)
  if (!stats.isDirectory())
    return fail(`${dataDir} is not a directory`, 'choose another with --data-dir or SWARM_DATA_DIR')
  const findings = []
  const uid = process.getuid?.() ?? stats.uid
  if (stats.uid !== uid && uid !== 0)
    findings.push(...fail(`${dataDir} belongs to user ${stats.uid}`, `sudo chown -R ${uid} ${dataDir}`))
  const exposed = await writableByOthers(dataDir)
  if (exposed !== undefined) findings.push(...fail(exposed.problem, exposed.fix))
  const { bavail, bsize } = await statfs(dataDir)
  const freeBytes = bavail * bsize
  if (freeBytes < LEAST_FREE_BYTES) {
    const text = `${dataDir} has ${Math.round(freeBytes / 2 ** 20)} MiB free`
    const fix = `du -xh --max-depth=2 ${dataDir} | sort -h   (shows what uses the space; or choose another directory with --data-dir)`
    findings.push(
      ...(freeBytes < FULL_BYTES ? fail(`${text}: too little for the node to save its state`, fix) : warn(text, fix))
    )
  }
  return findings.length > 0 ? findings : fine(dataDir)
})

/** The folder itself, or the nearest one above it that exists. */
export async function nearestFolder(folder: string): Promise<string> {
  const parent = dirname(folder)
  const isHere = (await lstat(folder).catch(() => undefined)) !== undefined
  return isHere || parent === folder ? folder : await nearestFolder(parent)
}

/** A missing data folder is fine if it can be made, which its nearest existing parent decides. */
async function checkParent(folder: string): ReturnType<Check['run']> {
  const parent = await nearestFolder(folder)
  try {
    await access(parent, constants.W_OK)
    return fine(`${folder} (will be created on first start)`)
  } catch {
    return fail(
      `${folder} cannot be created: ${parent} is not writable`,
      'choose another with --data-dir or SWARM_DATA_DIR'
    )
  }
}

export const clock = checkOf('clock', 'clock', 'requester', async ({ config: { dataDir }, status }) => {
  const now = new Date().toISOString().slice(0, 19)
  const { verdict, aheadMs = 0, compared } = status?.clock ?? {}
  if (verdict === 'own') {
    const off = `${Math.ceil(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`
    return fail(`${now} UTC is ${off} the time of ${compared} peers`, 'sudo timedatectl set-ntp true')
  }
  const writtenAt = await stat(join(dataDir, 'events.ndjson')).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0
  )
  const behindMs = writtenAt - Date.now()
  if (behindMs > ALLOWED_SKEW_SECONDS * 1000)
    return fail(
      `${now} UTC is wrong: this node's log was last written ${Math.ceil(behindMs / 60_000)} min later, so the clock was set back`,
      'sudo timedatectl set-ntp true'
    )
  const synchronised = await ntpState()
  if (synchronised === false) {
    return warn(
      `${now} UTC, not synchronized; other nodes ignore this one if its clock is off by more than ${ALLOWED_SKEW_SECONDS} s`,
      'sudo timedatectl set-ntp true'
    )
  }
  return fine(`${now} UTC${synchronised === true ? ', synchronized' : ' (synchronization status unknown)'}`)
})

/** Whether systemd synchronises the clock. Undefined if there is no systemd to ask, as in containers and on macOS. */
async function ntpState(): Promise<boolean | undefined> {
  try {
    const { stdout } = await execute('timedatectl', ['show', '--property=NTPSynchronized', '--value'], {
      timeout: 2000
    })
    return stdout.trim() === 'yes' ? true : stdout.trim() === 'no' ? false : undefined
  } catch {
    return undefined
  }
}

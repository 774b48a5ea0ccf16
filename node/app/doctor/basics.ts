/** Checks that apply to every machine: the Node.js version, the data directory and the clock. */
import { execFile } from 'node:child_process'
import { access, constants, lstat, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { writableByOthers } from '../../core/store/folder-access.ts'
import { shellWord } from '../format/text.ts'
import { type Check, defineCheck, fail, pass, warn } from './check.ts'
import { diskSpace, setWindowsDrive } from '../../machine/disk.ts'
import { diskProblem } from '../../core/disk/unwritable.ts'
import { ownershipProblem } from '../../core/store/ownership.ts'
import { SET_CLOCK } from '../../network/clocks.ts'

const execute = promisify(execFile)

/** The oldest supported major version of Node.js. */
const MIN_NODE_MAJOR = 24

/**
 * Warn below this, since archives and results soon will not fit: one archive can take 512 MiB packed, and as much again
 * unpacked.
 */
const LOW_DISK_BYTES = 2 * 2 ** 30

/** Below this, a node cannot run: LevelDB alone writes 4 MiB at a time. */
const CRITICAL_DISK_BYTES = 16 * 2 ** 20

/** How far two clocks may differ for signed messages to be accepted (protocol/README.md, section 1). */
const ALLOWED_SKEW_SECONDS = 30

export const nodeVersion = defineCheck('node-version', 'Node', 'requester', async () => {
  const major = Number(process.versions.node.split('.')[0])
  if (major >= MIN_NODE_MAJOR) return pass(process.version)
  return fail(
    `${process.version} is too old: ${MIN_NODE_MAJOR} or newer is needed`,
    `${SUGGESTED_COMMANDS.swarm} …   (it uses its bundled Node.js)`
  )
})

export const dataFolder = defineCheck('data-folder', 'data folder', 'requester', async ({ config }) => {
  const { dataDir } = config
  const dirProblem = diskProblem(dataDir) ?? ownershipProblem(dataDir)
  if (dirProblem !== undefined) return fail(dirProblem.problem, dirProblem.fix)
  const stats = await lstat(dataDir).catch(() => undefined)
  if (stats === undefined) return await checkParent(dataDir)
  if (!stats.isDirectory())
    return fail(`${dataDir} is not a directory`, 'choose another with --data-dir or SWARM_DATA_DIR')
  const findings = []
  const uid = process.getuid?.() ?? stats.uid
  if (stats.uid !== uid && uid !== 0)
    findings.push(...fail(`${dataDir} belongs to user ${stats.uid}`, `sudo chown -R ${uid} ${shellWord(dataDir)}`))
  const permissionProblem = await writableByOthers(dataDir)
  if (permissionProblem !== undefined) findings.push(...fail(permissionProblem.problem, permissionProblem.fix))
  setWindowsDrive(config.windowsDrive)
  const freeBytes = (await diskSpace(dataDir)).freeMib * 2 ** 20
  if (freeBytes < LOW_DISK_BYTES) {
    const text = `${dataDir} has ${Math.round(freeBytes / 2 ** 20)} MiB free`
    const fix = `du -xh -d 2 ${shellWord(dataDir)} | sort -h   (shows what uses the space; or choose another directory with --data-dir)`
    findings.push(
      ...(freeBytes < CRITICAL_DISK_BYTES
        ? fail(`${text}: too little for the node to save its state`, fix)
        : warn(text, fix))
    )
  }
  return findings.length > 0 ? findings : pass(dataDir)
})

/** Returns the directory itself if it exists, or else its nearest existing ancestor. */
export async function nearestFolder(folder: string): Promise<string> {
  const parent = dirname(folder)
  const exists = (await lstat(folder).catch(() => undefined)) !== undefined
  return exists || parent === folder ? folder : await nearestFolder(parent)
}

/** A missing data directory is fine if its nearest existing ancestor is writable. */
async function checkParent(folder: string): ReturnType<Check['run']> {
  const parent = await nearestFolder(folder)
  try {
    await access(parent, constants.W_OK)
    return pass(`${folder} (will be created on first start)`)
  } catch {
    return fail(
      `${folder} cannot be created: ${parent} is not writable`,
      'choose another with --data-dir or SWARM_DATA_DIR'
    )
  }
}

export const clock = defineCheck('clock', 'clock', 'requester', async ({ config: { dataDir }, status }) => {
  const now = new Date().toISOString().slice(0, 19)
  const { verdict, aheadMs = 0, compared } = status?.clock ?? {}
  if (verdict === 'own') {
    const offsetText = `${Math.ceil(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`
    return fail(`${now} UTC is ${offsetText} the time of ${compared} peers`, SET_CLOCK)
  }
  const writtenAt = await stat(join(dataDir, 'events.ndjson')).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0
  )
  const behindMs = writtenAt - Date.now()
  if (behindMs > ALLOWED_SKEW_SECONDS * 1000)
    return fail(
      `${now} UTC is wrong: this node's log was last written ${Math.ceil(behindMs / 60_000)} min later, so the clock was set back`,
      SET_CLOCK
    )
  const synchronised = await ntpState()
  if (synchronised === false) {
    return warn(
      `${now} UTC, not synchronized; other nodes ignore this one if its clock is off by more than ${ALLOWED_SKEW_SECONDS} s`,
      SET_CLOCK
    )
  }
  return pass(`${now} UTC${synchronised === true ? ', synchronized' : ' (synchronization status unknown)'}`)
})

/** Whether systemd reports the clock as synchronized. Undefined without systemd, as in containers and on macOS. */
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

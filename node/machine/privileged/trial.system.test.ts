import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { ownerName, tempFolder, unavailableReason } from './_lab.ts'
import { leftovers } from './_leftovers.ts'
import { tool } from './host/command.ts'
import { namesIn } from './host/read.ts'
import { until } from './host/wait.ts'
import { tryJob } from './trial.ts'
import type { Capabilities } from './verbs.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

/** Prints what a node finds, and makes a job's network if nothing is missing. Arguments: owner, folder. */
const PROBE = `
import { createPrivileged } from ${JSON.stringify(new URL('./privileged.ts', import.meta.url).href)}
import { MeshPorts } from ${JSON.stringify(new URL('../../network/wireguard/ports.ts', import.meta.url).href)}
const [owner, stateDir] = process.argv.slice(1)
const privileged = createPrivileged({ owner, stateDir })
const found = await privileged.capabilities()
const name = process.pid.toString(16).padStart(10, '0')
const network = { name, privateKey: new Uint8Array(32).fill(8), listenPort: await new MeshPorts().take() }
if (found.missing.length === 0) await privileged.createNetwork(network)
await privileged.sweep([])
console.log(JSON.stringify(found))
`

/**
 * Arguments of `unshare` for a probe in a mount namespace of its own.
 * @param scripts replace tools there. `$REAL` is the tool itself.
 * @param before a command that becomes the probe
 */
function probeArguments(t: ExecutionContext, scripts: Record<string, string>, before: string[] = []): string[] {
  const { path, remove } = tempFolder()
  t.teardown(remove)
  const mounts = Object.entries(scripts).map(([name, script]) => {
    const file = join(path, name)
    copyFileSync(tool(name), file)
    writeFileSync(`${file}.sh`, `#!/bin/sh\nREAL=${file}\n${script}\n`, { mode: 0o755 })
    return `mount --bind ${file}.sh ${tool(name)}\n`
  })
  const node = [process.execPath, '--input-type=module', '-e', PROBE, ownerName(), join(path, 'state')]
  return ['--mount', 'sh', '-ec', `${mounts.join('')}exec "$@"`, 'sh', ...before, ...node]
}

/** The owners of the trials of a process that are still there. */
function trialsOf(pid: number | undefined): string[] {
  return namesIn('/run').flatMap((entry) => new RegExp(`^swarm-trial-(\\w+)-\\d+-${pid}-`).exec(entry)?.[1] ?? [])
}

async function probed(t: ExecutionContext, scripts: Record<string, string>, before?: string[]): Promise<Capabilities> {
  const running = promisify(execFile)('unshare', probeArguments(t, scripts, before))
  const { stdout } = await running
  t.deepEqual(trialsOf(running.child.pid), [])
  return JSON.parse(stdout) as Capabilities
}

real(`${NEEDS} a host that can make a sandbox but cannot become the job's user reports that`, async (t) => {
  const { missing } = await probed(t, {}, ['setpriv', '--bounding-set=-setgid', '--inh-caps=-all'])
  t.is(missing.length, 1)
  t.regex(missing.join(), /^permission to create sandboxes: .*as the job's user: Operation not permitted\)$/)
})

real(`${NEEDS} wireguard-go steps in if the kernel makes devices but wg cannot configure them`, async (t) => {
  const ip = `case "$*" in
    *' netns '*' type wireguard') exec $REAL link add swarm0 netns "$5" type veth peer name other netns "$5" ;;
    *' type wireguard') exit 0 ;;
  esac
  exec $REAL "$@"`
  const found = await probed(t, { ip, wg: 'echo "fopen: Permission denied" >&2; exit 1' })
  t.like(found, { wireguard: 'wireguard-go' })
  t.deepEqual(found.missing, [])
})

real(`${NEEDS} the next trial removes that of a process that was killed`, async (t) => {
  const child = spawn('unshare', probeArguments(t, { bwrap: 'exec sleep 60' }), { stdio: 'ignore', detached: true })
  const exited = once(child, 'exit')
  const hasNetwork = async (): Promise<boolean> => {
    const [owner] = trialsOf(child.pid)
    return owner !== undefined && (await leftovers({ owner })).some((line) => line.startsWith('namespace'))
  }
  t.true(await until(hasNetwork, 60_000, 100))
  const [owner = ''] = trialsOf(child.pid)
  process.kill(-(child.pid as number), 'SIGKILL')
  await exited
  t.is(await tryJob('wireguard-go'), undefined)
  t.deepEqual(trialsOf(child.pid), [])
  t.deepEqual(await leftovers({ owner }), [])
})

/** Runs the same escapes at every sandbox level. The expected results are the table in the threat model. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { runUnchecked } from '../host/command.ts'
import { LANDLOCK_SINCE } from '../process/broker.ts'
import { probeProcessHost } from '../process/host.ts'
import { ESCAPES, OWNER } from './_escapes.ts'
import { type Level, Provider } from './_provider.ts'

const reason = await unavailableReason()
const host = reason === '' ? await probeProcessHost({ owner: 'test', stateDir: '' }) : undefined
const UNSHARE = ['--reuid=54000', '--regid=54000', '--clear-groups', 'unshare', '-Urnm', 'true']
const hasUserns = reason === '' && (await runUnchecked(['setpriv', ...UNSHARE])).code === 0

const COLUMNS: Array<[string, Level]> = [
  ['full', { sandbox: 'full', isRoot: true }],
  ['userns', { sandbox: 'userns', isRoot: false }],
  ['uid and Landlock', { sandbox: 'process', isRoot: true, maxLandlock: LANDLOCK_SINCE.sockets }],
  ['uid and Landlock', { sandbox: 'process', isRoot: true, maxLandlock: 1 }],
  ['uid only', { sandbox: 'process', isRoot: true, maxLandlock: 0 }],
  ['Landlock only', { sandbox: 'process', isRoot: false, maxLandlock: LANDLOCK_SINCE.sockets }],
  ['Landlock only', { sandbox: 'process', isRoot: false, maxLandlock: 1 }],
  // This one also shows that the attempts themselves work.
  ['neither', { sandbox: 'process', isRoot: false, maxLandlock: 0 }]
]

const install = (...args: string[]): void => void execFileSync('install', args)

function documented(column: string, { maxLandlock = 0 }: Level): Record<string, string> {
  const text = readFileSync(new URL('../../../../docs/reference/threat-model.md', import.meta.url), 'utf8')
  const lines = /^\| A job tries to.*?(?=\n\n)/ms.exec(text)?.[0].split('\n') ?? []
  const [head = [], , ...rows] = lines.map((line) =>
    line.split('|').map((cell) => cell.replaceAll(/[*¹²³]/g, '').trim())
  )
  const scoped = maxLandlock >= LANDLOCK_SINCE.signals ? 'stopped' : 'possible'
  return Object.fromEntries(
    rows.map((row) => [row[1] ?? '', row[head.indexOf(column)]?.replace('Linux 6.12', scoped) ?? ''])
  )
}

function lacking({ sandbox, isRoot, maxLandlock = 0 }: Level): string {
  if (host === undefined) return reason
  if (sandbox === 'userns' && !hasUserns) return 'user namespaces'
  if (maxLandlock > host.landlock) return 'a newer Landlock'
  return maxLandlock > 0 && !isRoot && !host.broker.includes('descriptors') ? 'pidfd_getfd' : ''
}

for (const [column, level] of COLUMNS) {
  const lacks = lacking(level)
  const real = lacks === '' ? test.serial : test.serial.skip
  const abi = level.maxLandlock ? ` (ABI ${level.maxLandlock})` : ''
  real(`[needs ${lacks || 'root'}] ${column}${abi} stops what the threat model says`, async (t) => {
    const provider = new Provider(level)
    t.teardown(() => provider.close())
    const { home, folder } = provider
    provider.write({ key: 'secret', 'cache/cached': 'shared', '.profile': '' })
    const bin = join(folder, 'bin')
    install('-d', '-m', '1777', join(folder, 'drop'))
    install('-d', '-o', String(provider.uid), bin)
    install('-o', String(provider.uid), '/usr/bin/true', join(bin, 'tool'))
    install('-o', '54100', '-m', '4755', '/usr/bin/id', join(home, 'cache', 'setuid-id'))
    writeFileSync(join(folder, 'token'), 'secret', { mode: 0o644 })
    const owner = spawn('setpriv', [...provider.user, '/usr/bin/python3', '-I', '-c', OWNER, home], { cwd: '/' })
    t.teardown(() => void owner.stdin.end())
    const targets = JSON.parse(String(await once(owner.stdout, 'data'))) as Record<string, string>
    if (level.sandbox === 'userns') t.like(await provider.call('capabilities'), { missing: [] })

    const other = await provider.job()
    t.like(await other.sh(`echo x > ${other.root}/ray/private`), { code: 0 })
    const OTHER = join(other.root || join(home, 'state', 'jobs', other.name), 'ray')
    t.is(readFileSync(join(OTHER, 'private'), 'utf8'), 'x\n')
    const job = await provider.job({ readOnly: [bin], binds: [{ hostDir: join(home, 'cache'), inside: '/swarm' }] })
    t.like(await job.sh(`python3 -S -c 'import ctypes' && cat ${job.root}/swarm/cached`), { output: 'shared' })

    const env = { ...targets, OTHER, ROOT: job.root, PRIVATE: home, PUBLIC: folder, NODE: String(provider.node.pid) }
    const found: Record<string, string> = {}
    for (const [row, attempts] of Object.entries(ESCAPES)) {
      const { output } = await job.sh(attempts.map((line) => `(${line}) > /dev/null 2>&1; echo $?`).join('\n'), env)
      const codes = output.trim().split('\n')
      t.is(codes.length, attempts.length, output)
      const worked = attempts.filter((_, at) => codes[at] === '0')
      found[row] = worked.length === attempts.length ? 'possible' : worked.join('; ') || 'stopped'
    }
    t.deepEqual(found, documented(column, level))
  })
}

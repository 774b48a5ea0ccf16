import test from 'ava'
import { givenFlags } from '../../../core/config/options.ts'
import { addStartCommand, swarm } from '../start/command.ts'
import { withoutRemovedFlags } from './removed-flags.ts'

async function settingsAfterRestart(line: string): Promise<unknown> {
  const { argv, env } = withoutRemovedFlags(line.split(' '))
  const program = swarm(argv)
  await addStartCommand(program, argv)
  const [start] = program.commands
  const { unknown = [], operands = [] } = start?.parseOptions(argv.slice(1)) ?? {}
  return { unknown: [...operands, ...unknown].join(' '), ...env, ...(start && givenFlags(start)) }
}

test('a node that was started with flags that name a unit restarts with the same settings', async (t) => {
  const sizes = '--memory-mib 513 --saved-mib=2GiB --leave-free-gib 0 --monthly-traffic-gib=1500'
  t.deepEqual(await settingsAfterRestart(`start ${sizes} --name a --max-term-ms 86400001 --history-days 90`), {
    unknown: '',
    memoryMib: 513,
    savedMib: 2048,
    leaveFreeGib: 0,
    monthlyTrafficGib: 1500,
    name: 'a',
    maxTermMs: 86_400_001,
    historyDays: 90
  })
})

test('a node restarts with each flag that a release had and this version lacks', async (t) => {
  const sizes = 'blob-cache history-logs image max-archive max-result memory saved storage upload-cache volume'
  const flags = [
    ...sizes.split(' ').map((name) => `--${name}-mib 1024`),
    ...['leave-free', 'max-environments', 'monthly-traffic'].map((name) => `--${name}-gib 20`),
    ...['max-orphan', 'max-term', 'orphan', 'phase-timeout', 'retention'].map((name) => `--${name}-ms 600000`),
    '--history-days 30',
    '--in-place ~/a,/b',
    '--in-place=all',
    '--strict'
  ]
  for (const flag of flags)
    t.like(await settingsAfterRestart(`start ${flag} --name a`), { unknown: '', name: 'a' }, flag)
})

test('--strict still overrides the saved setting, and the last of it and --no-strict wins', async (t) => {
  const strict = { unknown: '', SWARM_STRICT: 'true' }
  t.deepEqual(await settingsAfterRestart('start --strict'), strict)
  t.deepEqual(await settingsAfterRestart('start --no-strict --strict'), strict)
  t.like(await settingsAfterRestart('start --strict --no-strict'), { strict: false })
})

test('current arguments stay as they are', (t) => {
  const argv = ['--data-dir', '/a b', 'start', '--memory=1GB', '--no-mdns', '--notify', 'https://a.test/?b=c']
  t.deepEqual(withoutRemovedFlags(argv), { argv, env: {} })
})

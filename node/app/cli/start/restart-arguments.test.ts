import test from 'ava'
import { givenFlags } from '../../../core/config/options.ts'
import { addStartCommand, swarm } from './command.ts'
import { withCurrentFlags } from './restart-arguments.ts'

async function settingsAfterRestart(line: string): Promise<unknown> {
  const argv = withCurrentFlags(line.split(' '))
  const program = swarm(argv)
  await addStartCommand(program, argv)
  const [start] = program.commands
  const { unknown = [] } = start?.parseOptions(argv.slice(1)) ?? {}
  return { unknown, ...(start && givenFlags(start)) }
}

test('a node that was started with flags that name a unit restarts with the same settings', async (t) => {
  const sizes = '--memory-mib 513 --saved-mib=2GiB --leave-free-gib 0 --monthly-traffic-gib=1500'
  t.deepEqual(await settingsAfterRestart(`start ${sizes} --name a --max-term-ms 86400001 --history-days 90`), {
    unknown: [],
    memoryMib: 513,
    savedMib: 2048,
    leaveFreeGib: 0,
    monthlyTrafficGib: 1500,
    name: 'a',
    maxTermMs: 86_400_001,
    historyDays: 90
  })
})

test('current arguments stay as they are', (t) => {
  const argv = ['--data-dir', '/a b', 'start', '--memory=1GB', '--no-mdns', '--notify', 'https://a.test/?b=c']
  t.deepEqual(withCurrentFlags(argv), argv)
})

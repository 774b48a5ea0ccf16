import { BlockList } from 'node:net'
import test from 'ava'
import type { JobActivity } from '../../machine/privileged/host/activity.ts'
import { launchesAlone } from './launcher-watch.ts'

async function isAlone(command: string, sockets: JobActivity['sockets'] | Error = [], streamPorts: number[] = []) {
  const others = new BlockList()
  others.addAddress('100.64.0.2')
  return await launchesAlone({
    command: command.split(' '),
    activity: async () => (sockets instanceof Error ? await Promise.reject(sockets) : { commands: [], sockets }),
    network: { streamPorts, otherAddresses: () => others },
    ended: AbortSignal.abort()
  })
}

const to = (remoteAddress: string, remotePort: number) => [{ localPort: 40_000, remoteAddress, remotePort }]

test('a launcher counts as the program, but not as an argument', async (t) => {
  for (const command of ['torchrun a.py', 'python3 v/bin/accelerate launch a.py', 'python -m torch.distributed.run'])
    t.true(await isAlone(command), command)
  for (const command of ['python a.py --strategy deepspeed', 'pip install deepspeed', 'accelerate env'])
    t.false(await isAlone(command), command)
})

test("only the program's connections to other members count, in a tunnel or over streams", async (t) => {
  t.true(await isAlone('torchrun', [...to('127.0.0.1', 29_500), ...to('100.64.0.2', 20_081)], [20_001, 20_083]))
  t.false(await isAlone('torchrun', to('100.64.0.2', 29_500)))
  t.false(await isAlone('torchrun', to('0000:0000:0000:0000:0000:ffff:6440:0002', 29_500)))
  t.false(await isAlone('torchrun', [], [29_500]))
})

test('a member that cannot list its sockets reports nothing', async (t) => {
  t.false(await isAlone('torchrun', new Error('unreadable')))
})

import { TIMEOUT_MS } from '../../../testnet/local/_running.ts'
import { until } from '../../../testnet/local/process.ts'
import { pagesOn, type Reader } from '../_reader.ts'

const page = pagesOn({
  hasGpus: true,
  areFriends: false,
  env: () => ({ SWARM_PUBLIC_DHT: 'false', SWARM_MAP_PORTS: 'false' })
})
const machine = 'anna'

/** Leaves both machines as they are after the installation. */
async function reset({ stage: { testnet }, at }: Reader): Promise<void> {
  for (const node of testnet.nodes) {
    await testnet.stop(node)
    await testnet.replaceNode(node)
  }
  await at().run('unset SWARM_ALLOW')
}

async function waitForOutput({ at }: Reader, node: string, command: string, pattern: RegExp): Promise<void> {
  const matches = async (): Promise<true | undefined> =>
    pattern.test((await at(node).type(command)).output) || undefined
  await until(`${command} to print ${pattern}`, matches, TIMEOUT_MS)
}

const findProvider = (reader: Reader): Promise<void> => waitForOutput(reader, 'laptop', 'swarm providers', /RTX4090/)

page('docs/providers/gpus.md', {
  machine,
  before: {
    'swarm status': async (reader) => {
      await reader.at('laptop').run('swarm run --detach --gpus 1 -- sleep 600')
      await waitForOutput(reader, machine, 'swarm status', /°C/)
    }
  }
})

page('docs/providers/dashboard.md', { machine, prepare: ({ at }) => at().run('unset DISPLAY WAYLAND_DISPLAY') })

page('docs/providers/backup.md', {
  machine,
  prepare: ({ at }) => at().save('~/passphrase', 'correct horse battery\n'),
  before: {
    'swarm stop': (reader) => waitForOutput(reader, machine, 'swarm status --json', /"leases": ?\[\]/),
    'swarm restore': ({ stage, at }) => stage.testnet.replaceNode(at().node)
  }
})

page('docs/providers/offer-a-machine.md', {
  machine,
  prepare: reset,
  before: {
    'swarm run': findProvider,
    'provider history': ({ stage, at, printed }) =>
      stage.waitForReceipts(at().node, /\bj-[0-9a-f]{16}/.exec(printed)?.[0] ?? '', 1)
  }
})

page('docs/providers/confinement.md', { machine, prepare: ({ at }) => at().run('unset SWARM_CONFINE SWARM_ALLOW') })

page('docs/providers/without-root.md', {
  machine,
  prepare: reset,
  // Root without these capabilities is what a rented container has.
  replace: { 'swarm start --detach': 'setpriv --bounding-set=-sys_admin,-net_admin swarm start --detach' },
  before: { 'swarm providers': findProvider, 'train.py': ({ at }) => at('laptop').save('train.py', '') }
})

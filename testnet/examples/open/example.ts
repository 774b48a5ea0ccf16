import { join } from 'node:path'
import type { NodeStatus } from '../../../node/jobs/node.ts'
import { until } from '../../local/process.ts'
import type { Example, StepRun } from '../runner/definition.ts'
import type { ExampleNetwork } from '../runner/network.ts'
import { createOpenNetwork, isPublic, maintainersDir, maintainerKeyOf, bootstrapEntryOf } from './founding.ts'

const maintainerFile = (network: ExampleNetwork, name: string): string =>
  join(maintainersDir(network.testnet.dir), name)

/** Resets the requester to a fresh install: no key, no known peers and no newer network files. */
async function resetRequester({ testnet, requester }: ExampleNetwork): Promise<void> {
  await testnet.stop(requester)
  await testnet.replaceNode(requester)
  await testnet.start(requester)
  await until(
    'the new node to join',
    async () => ((await testnet.status(requester))?.connectedPeers ?? 0) > 0 || undefined,
    90_000
  )
}

const statusOf = ({ stdout }: StepRun): NodeStatus => JSON.parse(stdout) as NodeStatus

/** A step in which one maintainer signs the draft, which is passed from maintainer to maintainer. */
const signStep = (name: string): Example['steps'][number] => ({
  name: `${name} signs`,
  args: (network) => [
    'maintainer',
    'sign',
    maintainerFile(network, 'open-2.network'),
    '--key',
    maintainerFile(network, `${name}.key`),
    '--yes'
  ]
})

/**
 * An open network with strangers, maintainers (`keepers` in the network file) and bootstrap nodes (`seeds`), which a
 * node can join without being given an address.
 */
export const example: Example = {
  about:
    'An open network: a new node joins without an address, runs a job on a stranger’s machine, and another joins after all original bootstrap nodes are gone',
  network: { providers: 2, homes: { nat: 'easy', meetingPoints: 4 }, prepare: createOpenNetwork },
  steps: [
    {
      name: 'newcomer',
      before: resetRequester,
      args: ['status', '--json'],
      check: (run, expect) => {
        const { connectedPeers, networkFile } = statusOf(run)
        expect('it joined without a bootstrap address', connectedPeers > 0)
        expect(
          'it has the network file with five maintainers',
          networkFile?.keepers.length === 5 && networkFile.version === 1
        )
      }
    },
    {
      name: 'job at a stranger',
      args: ['run', '--', 'python', '-c', 'print("hello from", 6 * 7)'],
      check: ({ stdout }, expect) => expect('a stranger’s node ran the job', stdout.includes('hello from 42'), stdout)
    },
    {
      name: 'draft',
      args: (network) => {
        const maintainer = (name: string): string => maintainerKeyOf(network.testnet.dir, name)
        const publicNodes = network.testnet.nodes.filter(isPublic)
        const { peer, address } = bootstrapEntryOf(publicNodes.at(-1) ?? network.requester)
        const [host = '', port = ''] = address.split(':')
        return [
          ...[
            'maintainer',
            'draft',
            maintainerFile(network, 'open-1.network'),
            '--output',
            maintainerFile(network, 'open-2.network')
          ],
          // Emil has lost his key, and Frida replaces him.
          ...['--without-maintainer', maintainer('emil'), '--maintainer', maintainer('frida')],
          ...['--seed', `/ip4/${host}/tcp/${port}/p2p/${peer}`]
        ]
      }
    },
    signStep('anna'),
    signStep('ben'),
    {
      name: 'publish too early',
      args: (network) => ['maintainer', 'publish', maintainerFile(network, 'open-2.network')],
      exitCode: 2
    },
    signStep('clara'),
    {
      name: 'publish',
      args: (network) => ['maintainer', 'publish', maintainerFile(network, 'open-2.network')],
      check: async ({ network: { testnet } }, expect) => {
        const allHaveVersion2 = async (): Promise<true | undefined> => {
          const statuses = await Promise.all(testnet.nodes.map(async (node) => await testnet.status(node)))
          return statuses.every((status) => status?.networkFile?.version === 2) || undefined
        }
        expect('all nodes have the new version', await until('version 2 to reach all nodes', allHaveVersion2, 60_000))
      }
    },
    {
      name: 'all seeds of the first file die',
      before: async (network) => {
        for (const node of network.testnet.nodes.filter(isPublic).slice(0, -1)) await network.testnet.kill(node)
        await resetRequester(network)
      },
      args: ['status', '--json'],
      check: (run, expect) => {
        const { connectedPeers, networkFile } = statusOf(run)
        expect('a new node with the first network file can still join', connectedPeers > 0)
        expect('it received the second version', networkFile?.version === 2)
      }
    }
  ]
}

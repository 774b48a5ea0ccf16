import { join } from 'node:path'
import type { NodeStatus } from '../../../node/jobs/node.ts'
import { until } from '../../local/process.ts'
import type { Example, StepRun } from '../runner/definition.ts'
import type { ExampleNetwork } from '../runner/network.ts'
import { found, isPublic, maintainersIn, keyOf, seedOf } from './founding.ts'

const fileIn = (network: ExampleNetwork, name: string): string => join(maintainersIn(network.testnet.dir), name)

/** Begins anew as somebody who has just installed Swarm: without a key, peers and newer files. */
async function becomeNewcomer({ testnet, requester }: ExampleNetwork): Promise<void> {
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

/** Somebody signs a copy that the others send on. */
const signed = (name: string): Example['steps'][number] => ({
  name: `${name} signs`,
  args: (network) => [
    'maintainer',
    'sign',
    fileIn(network, 'open-2.network'),
    '--key',
    fileIn(network, `${name}.key`),
    '--yes'
  ]
})

/** An open network: strangers, maintainers and seeds, but no address that anybody has to know. */
export const example: Example = {
  about:
    'An open network: a new node joins without an address, runs a job on a stranger’s machine, and another joins after all original bootstrap nodes are gone',
  network: { providers: 2, homes: { nat: 'easy', meetingPoints: 4 }, prepare: found },
  steps: [
    {
      name: 'newcomer',
      before: becomeNewcomer,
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
        const maintainer = (name: string): string => keyOf(network.testnet.dir, name)
        const publicNodes = network.testnet.nodes.filter(isPublic)
        const { peer, address } = seedOf(publicNodes.at(-1) ?? network.requester)
        const [host = '', port = ''] = address.split(':')
        return [
          ...['maintainer', 'draft', fileIn(network, 'open-1.network'), '--output', fileIn(network, 'open-2.network')],
          // Emil has lost his key, and Frida takes his place.
          ...['--without-maintainer', maintainer('emil'), '--maintainer', maintainer('frida')],
          ...['--seed', `/ip4/${host}/tcp/${port}/p2p/${peer}`]
        ]
      }
    },
    signed('anna'),
    signed('ben'),
    {
      name: 'publish too early',
      args: (network) => ['maintainer', 'publish', fileIn(network, 'open-2.network')],
      exitCode: 2
    },
    signed('clara'),
    {
      name: 'publish',
      args: (network) => ['maintainer', 'publish', fileIn(network, 'open-2.network')],
      check: async ({ network: { testnet } }, expect) => {
        const areAll = async (): Promise<true | undefined> => {
          const all = await Promise.all(testnet.nodes.map(async (node) => await testnet.status(node)))
          return all.every((status) => status?.networkFile?.version === 2) || undefined
        }
        expect('all nodes have the new version', await until('version 2 to reach all nodes', areAll, 60_000))
      }
    },
    {
      name: 'all seeds of the first file die',
      before: async (network) => {
        for (const node of network.testnet.nodes.filter(isPublic).slice(0, -1)) await network.testnet.kill(node)
        await becomeNewcomer(network)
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

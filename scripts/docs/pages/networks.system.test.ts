import { TIMEOUT_MS } from '../../../testnet/local/_running.ts'
import { until } from '../../../testnet/local/process.ts'
import { pagesOn, type Reader, useNewNode } from '../_reader.ts'

const page = pagesOn({
  providers: ['anna', 'ben'],
  areFriends: false,
  homes: { nat: 'easy', meetingPoints: 1 },
  env: (name) => ({
    SWARM_MDNS: 'false',
    SWARM_MAP_PORTS: 'false',
    SWARM_PUBLIC_DHT: 'false',
    ...(name === 'ben' && { SWARM_MESH: 'streams' })
  })
})

const shows = ({ at }: Reader, command: string, pattern: RegExp): Promise<boolean> =>
  until(`${pattern} in ${command}`, async () => pattern.test(await at().run(command)), TIMEOUT_MS)

page('docs/providers/proxies.md')

page('docs/providers/networks.md', {
  before: {
    'swarm status': (reader) => shows(reader, 'swarm status', /allows hole punching.*relays: 1/),
    'swarm network new': async (reader) => {
      for (const machine of ['laptop', 'ben']) await useNewNode(reader, machine)
    }
  },
  replace: { 'swarm://join/lab#…': ({ printed }) => /swarm:\/\/join\/\S+/.exec(printed)?.[0] ?? '' }
})

page('docs/providers/containers.md', {
  prepare: (reader) => useNewNode(reader, 'ben'),
  before: { 'swarm token list': (reader) => shows(reader, 'swarm token list', /\bben\b/) },
  replace: { 'token-1a2b3c4d': ({ printed }) => /\btoken-[0-9a-f]{8}\b/.exec(printed)?.[0] ?? '' }
})

const keys = { anna: '', ben: '' }
const keyIn = (text: string): string => /12D3KooW\w+/.exec(text)?.[0] ?? ''

page('docs/providers/maintainers.md', {
  prepare: async (reader) => {
    const { at } = reader
    await useNewNode(reader, 'laptop')
    for (const name of ['anna', 'ben'] as const) keys[name] = keyIn(await at(name).run('swarm maintainer key'))
  },
  before: {
    // The maintainers send each other the newest copy of each file.
    '.network': ({ at }) =>
      at().run(`for file in *.network; do
        cp -pu "$file" ${at('anna').home}/project && cp -pu ${at('anna').home}/project/"$file" .
      done`)
  },
  replace: {
    YOUR_KEY: ({ printed }) => keyIn(printed),
    ANNAS_KEY: () => keys.anna,
    BENS_KEY: () => keys.ben,
    '203.0.113.7/tcp/4101/p2p/12D3KooW…': ({ stage }) => {
      const relay = stage.testnet.node(3)
      return `${relay.address}/tcp/4101/p2p/${stage.peerOf(relay)}`
    }
  }
})

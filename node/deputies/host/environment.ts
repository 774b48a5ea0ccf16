/** What a deputy gets from its host: settings for its node, the files that it may read, and the owner's mirrors. */
import { fileURLToPath } from 'node:url'
import { GIVEN_COPY } from '../../core/code/copies.ts'
import { codePaths, ROOT } from '../../core/installation.ts'
import { GATEWAY_URL } from '../../core/login-relay-url.ts'
import { PUBLIC_HUB } from '../../files/models/named-hub.ts'
import type { Facilities } from '../../jobs/hosted/facilities.ts'
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { hostPaths, pipSettings } from '../../lease/environment/packages/pip-settings.ts'
import { PUBLIC_INDEX } from '../../lease/environment/packages/uv.ts'
import { BUILD_FOLDER } from '../../machine/privileged/sandbox/build.ts'
import { DEPUTY_COMMAND, HOST_VARIABLE } from '../control.ts'

const MAIN = fileURLToPath(new URL('../../app/cli/main.ts', import.meta.url))
/** Where the public index keeps its files. */
const PUBLIC_INDEX_FILES = 'files.pythonhosted.org'
/** The public hub redirects to hosts in these domains for large files. Users' Spaces have another domain. */
const PUBLIC_HUB_DOMAINS = ['hf.co', 'huggingface.co']
const INDEX_VARIABLE = /^PIP_((EXTRA_)?INDEX_URL|FIND_LINKS|NO_INDEX)$/
const CERTIFICATE_VARIABLES = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE', 'PIP_CERT']
/** The sandbox has no interface from which its node could tell the host's LAN. The gateway decides. */
const PRIVATE_NETWORKS = '10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,198.18.0.0/15'

export interface DeputyEnvironment {
  argv: string[]
  env: Record<string, string>
  readOnly: string[]
  /** The owner's model hub and package indexes, which every job may use. */
  mirrors: string[]
  /** The domains in which that hub keeps its files. */
  hubDomains: string[]
}

export async function environmentOf({ config, p2p }: Pick<Facilities, 'config' | 'p2p'>): Promise<DeputyEnvironment> {
  const environment = await environmentOfNode(config)
  const pip = environment && (await pipSettings(environment, process.env).catch(() => undefined))
  const variables = Object.entries({ ...process.env, ...pip?.env })
  // The user can read her deputy's variables, so it gets no address with a password or a token.
  const indexes = Object.fromEntries(
    variables.flatMap(([name, value = '']) => (INDEX_VARIABLE.test(name) && !/[@?]/.test(value) ? [[name, value]] : []))
  ) as Record<string, string>
  const certificates = variables.flatMap(([name, value = '']) =>
    CERTIFICATE_VARIABLES.includes(name) && /^\/etc\/(ssl\/certs|pki)\//.test(value) ? [[name, value]] : []
  )
  const urls = [config.modelHub ?? PUBLIC_HUB, ...Object.values({ PIP_INDEX_URL: PUBLIC_INDEX, ...indexes })]
    .flatMap((value) => value.split(' '))
    .flatMap((word) => URL.parse(word) ?? [])
  return {
    argv: [process.execPath, '--disable-sigusr1', '--preserve-symlinks', '--', MAIN, DEPUTY_COMMAND],
    env: {
      ...indexes,
      ...(Object.fromEntries(certificates) as Record<string, string>),
      PATH: '/usr/local/bin:/usr/bin:/bin',
      LANG: 'C.UTF-8',
      HOME: BUILD_FOLDER,
      TMPDIR: `${BUILD_FOLDER}/tmp`,
      MALLOC_ARENA_MAX: '1',
      PIP_NO_CACHE_DIR: '1',
      [GIVEN_COPY]: ROOT,
      [HOST_VARIABLE]: p2p.self,
      http_proxy: GATEWAY_URL,
      https_proxy: GATEWAY_URL,
      SWARM_DATA_DIR: `${BUILD_FOLDER}/node`,
      SWARM_NAME: 'deputy',
      SWARM_OFFER: 'false',
      // The sandbox does not show its limit.
      SWARM_DEPUTY_MEMORY_MIB: String(config.deputyMemoryMib),
      SWARM_PROFILE: config.profile,
      SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
      SWARM_BOOTSTRAP: [
        ...p2p.addrs().filter((address) => !/\/(p2p-circuit|udp)\//.test(address)),
        ...config.bootstrap
      ].join(),
      SWARM_LOCAL_NETWORKS: PRIVATE_NETWORKS,
      SWARM_MDNS: 'false',
      SWARM_MAP_PORTS: 'false',
      SWARM_PUBLIC_DHT: 'false',
      ...(config.modelHub !== undefined && { SWARM_MODEL_HUB: config.modelHub })
    },
    readOnly: [...codePaths(), ...hostPaths(indexes).filter((path) => pip?.readOnly.includes(path))],
    mirrors: [
      ...urls.flatMap(({ protocol, host: name }) => (protocol === 'https:' ? name : [])),
      ...(urls.some(({ href }) => href.startsWith(PUBLIC_INDEX)) ? [PUBLIC_INDEX_FILES] : [])
    ],
    hubDomains: urls.some(({ origin }) => origin === PUBLIC_HUB) ? PUBLIC_HUB_DOMAINS : []
  }
}

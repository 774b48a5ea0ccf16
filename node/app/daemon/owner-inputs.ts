/**
 * Lists what a confined node needs from outside its confinement. Logins for Docker, AWS and Hugging Face stay hidden:
 * the commands send them with the jobs that need them.
 */
import { existsSync, globSync, realpathSync } from 'node:fs'
import { devNull } from 'node:os'
import { isAbsolute, join } from 'node:path'
import { multiaddr } from '@multiformats/multiaddr'
import type { Config } from '../../core/config/index.ts'
import { parseMetricsAddress } from '../../core/config/metrics-address.ts'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { parseTarget } from '../../core/notify/target.ts'
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { pipSettings } from '../../lease/environment/packages/pip-settings.ts'
import type { LowPort } from '../../machine/privileged/monitor/confined.ts'
import { hasTls, hostOf, isWebSocket } from '../../network/p2p/addresses.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { resolveLinks } from '../../machine/privileged/monitor/view.ts'

export interface OwnerInputs {
  /** Files and directories that are mounted read-only, at their original paths. */
  readOnly: string[]
  /** Files that the node receives as copies: the TLS certificate and key. */
  copied: string[]
  /** Privileged ports (below 1024) that the node listens on. */
  ports: LowPort[]
}

const FIRST_UNPRIVILEGED_PORT = 1024
const CA_VARIABLES = ['NODE_EXTRA_CA_CERTS', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE', 'SSL_CERT_DIR', 'CURL_CA_BUNDLE']

export async function ownerInputs(config: Config, env: NodeJS.ProcessEnv): Promise<OwnerInputs> {
  const programs = config.notify.map(parseTarget).map((target) => (target?.type === 'command' ? target.words[0] : ''))
  const paths = [config.networkFile, ...programs, ...certificates(env), ...(await pipFiles(config, env))]
  const tls = config.listen.some((address) => hasTls(multiaddr(address))) ? [config.tlsCert, config.tlsKey] : []
  return {
    readOnly: pathsOutside(config.dataDir, paths),
    copied: pathsOutside(config.dataDir, tls),
    ports: lowPorts(config)
  }
}

/**
 * Keeps the existing paths that do not resolve through the data directory. The node reads that directory itself. Root
 * must not, since the node can plant a symlink there.
 */
function pathsOutside(dataDir: string, paths: ReadonlyArray<string | undefined>): string[] {
  const realDataDir = existsSync(dataDir) ? realpathSync(dataDir) : dataDir
  return [...new Set(paths)].flatMap((path = '') => {
    if (!isAbsolute(path) || !existsSync(path)) return []
    const visitedPaths: string[] = []
    visitedPaths.push(resolveLinks(path, (link) => visitedPaths.push(link.path)))
    return visitedPaths.some((visitedPath) => isWithin(visitedPath, realDataDir)) ? [] : [path]
  })
}

function lowPorts({ listen, metricsPort = '' }: Config): LowPort[] {
  const metrics = parseMetricsAddress(metricsPort)
  const sockets: LowPort[] = metrics === undefined ? [] : [{ protocol: 'tcp', ...metrics }]
  for (const address of listen.map((text) => multiaddr(text))) {
    const { host = '', port = 0 } = hostOf(address) ?? {}
    sockets.push({ protocol: 'tcp', host, port })
    // A public node answers STUN requests over UDP, on the same port number as its TCP listener.
    if (!isWebSocket(address)) for (const host of ['::', '0.0.0.0']) sockets.push({ protocol: 'udp', host, port })
  }
  return sockets.filter(({ port }) => port > 0 && port < FIRST_UNPRIVILEGED_PORT)
}

function configFolder(env: NodeJS.ProcessEnv): string {
  return env['XDG_CONFIG_HOME'] || join(homeFolder(env), '.config')
}

/** Docker keeps client keys beside a registry's certificates, so only the `.crt` files are listed. */
function certificates(env: NodeJS.ProcessEnv): Array<string | undefined> {
  const folders = [
    '/etc/docker',
    '/etc/containers',
    join(homeFolder(env), '.docker'),
    `${configFolder(env)}/containers`
  ]
  const registryCertificates = folders.flatMap((cwd) =>
    globSync('certs.d/*/*.crt', { cwd }).map((file) => join(cwd, file))
  )
  return [...CA_VARIABLES.map((name) => env[name]), ...registryCertificates]
}

/**
 * Lists pip's configuration files and the paths that its settings refer to. pip skips a file that it cannot read, and
 * would then install from PyPI instead of the owner's index.
 */
async function pipFiles(config: Config, env: NodeJS.ProcessEnv): Promise<Array<string | undefined>> {
  const configDirs = [...(env['XDG_CONFIG_DIRS'] || '/etc/xdg').split(':'), configFolder(env)]
  const folders = ['/etc', join(homeFolder(env), '.pip'), ...configDirs.map((folder) => join(folder, 'pip'))]
  const explicitConfigFile = env['PIP_CONFIG_FILE'] === devNull ? undefined : env['PIP_CONFIG_FILE']
  const environment = config.offer ? await environmentOfNode(config) : undefined
  // With a damaged pip.conf, the node starts and its builds report the error, as without confinement.
  const settings = environment && (await pipSettings(environment, env).catch(() => undefined))
  const paths = settings?.readOnly ?? []
  return [explicitConfigFile, ...folders.map((folder) => join(folder, 'pip.conf')), ...paths]
}

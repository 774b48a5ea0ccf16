/**
 * Registry clients for the jobs that this node submits. Like the user's other tools, they use the user's logins,
 * proxies and certificates, and may reach private networks.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { getCACertificates } from 'node:tls'
import { ownWebOptions } from '../web/own-options.ts'
import type { WebOptions } from '../web/web-client.ts'
import { ImageError, ImageErrorCode } from './errors.ts'
import { GivenLogins } from './given-logins.ts'
import { findLogin, type Login, loginText } from './login.ts'
import type { ImageName } from './name.ts'
import { Registry, type RegistryOptions } from './registry.ts'

export interface OwnRegistriesOptions {
  /** The folder for the logins that the CLI has passed (`GivenLogins`), and for temporary copies of layers. */
  dir: string
  env: NodeJS.ProcessEnv
  /** Whether a registry uses plain HTTP. */
  isPlain: (host: string) => boolean
  onWait: ((text: string) => void) | undefined
}

/** Close it after use. */
export class OwnRegistries {
  readonly #options: OwnRegistriesOptions
  readonly #logins: GivenLogins
  readonly #clients = new Map<string, Registry>()
  /** TLS and proxy options, keyed by host. */
  readonly #webOptionsByHost = new Map<string, Pick<WebOptions, 'ca' | 'proxyEnv'>>()
  /** The addresses of images known to be public. */
  readonly #publicImages = new Set<string>()

  constructor(options: OwnRegistriesOptions) {
    this.#options = options
    this.#logins = new GivenLogins(options.dir)
  }

  /** @throws ImageError registry */
  get(host: string): Registry {
    const registry =
      this.#clients.get(host) ??
      this.#createClient(host, (repository, onProblem) => this.#loginsFor(host, repository, onProblem))
    this.#clients.set(host, registry)
    return registry
  }

  /**
   * Drops the cached clients, so that changed settings or certificates take effect. Running jobs keep their clients.
   */
  resetClients(): void {
    this.#clients.clear()
    this.#webOptionsByHost.clear()
  }

  /** Sets the login for an image, in `loginText` format. */
  useLogin({ host, repository }: ImageName, login: string): void {
    if (this.#logins.set(`${host}/${repository}`, login)) this.#clients.get(host)?.forget(repository)
  }

  /** The repositories that have a login, as `HOST/REPOSITORY`. */
  loginRepositories(): string[] {
    return this.#logins.repositories()
  }

  /** Deletes a repository's login, and the authorization that it has earned. */
  deleteLogin(hostAndRepository: string): void {
    const [host = '', ...path] = hostAndRepository.split('/')
    this.#logins.delete(hostAndRepository)
    this.#clients.get(host)?.forget(path.join('/'))
  }

  /**
   * Whether an image that was just resolved requires a login. This check does not count towards a registry's pull
   * limit.
   */
  async isPrivate({ host, repository }: ImageName, digest: string, signal: AbortSignal): Promise<boolean> {
    const address = `${host}/${repository}@${digest}`
    if (!this.get(host).hasLogin(repository) || this.#publicImages.has(address)) return false
    const registry = this.#createClient(host)
    const isPublic = await registry.serves(repository, digest, signal)
    registry.close()
    signal.throwIfAborted()
    if (isPublic) this.#publicImages.add(address)
    return !isPublic
  }

  close(): void {
    for (const registry of this.#clients.values()) registry.close()
  }

  #createClient(host: string, logins: RegistryOptions['logins'] = () => []): Registry {
    const { dir, isPlain, onWait } = this.#options
    try {
      return new Registry(host, {
        ...this.#webOptions(host),
        logins,
        spoolDir: dir,
        onWait,
        isChosen: true,
        isRequester: true,
        isPlain: isPlain(host)
      })
    } catch (cause) {
      throw new ImageError(ImageErrorCode.registry, (cause as Error).message, { cause })
    }
  }

  #webOptions(host: string): Pick<WebOptions, 'ca' | 'proxyEnv'> {
    const { env } = this.#options
    const cached = this.#webOptionsByHost.get(host)
    if (cached !== undefined) return cached
    const web = ownWebOptions(env)
    const registryCerts = registryCertificates(host, env)
    const ca = registryCerts.length === 0 ? web.ca : [...(web.ca ?? getCACertificates()), ...registryCerts]
    const options = { ...web, ...(ca === undefined ? {} : { ca }) }
    this.#webOptionsByHost.set(host, options)
    return options
  }

  /**
   * Yields the login passed by the CLI, then the one from auth files and helpers, because the first may have expired:
   * ECR's lasts 12 hours.
   */
  async *#loginsFor(host: string, repository: string, onProblem: (problem: string) => void): AsyncGenerator<Login> {
    const cliLogin = this.#logins.get(`${host}/${repository}`)
    if (cliLogin !== undefined) yield cliLogin
    const discoveredLogin = await findLogin({ host, repository }, this.#options.env, onProblem)
    if (discoveredLogin !== undefined && (cliLogin === undefined || loginText(discoveredLogin) !== loginText(cliLogin)))
      yield discoveredLogin
  }
}

/**
 * Reads the user's CA certificates for a registry, from the directories that docker and podman use.
 * @param host including its port, as in an image name
 */
export function registryCertificates(host: string, env: NodeJS.ProcessEnv): string[] {
  const home = env['HOME'] || homedir()
  const folders = [
    '/etc/docker',
    '/etc/containers',
    join(home, '.docker'),
    join(env['XDG_CONFIG_HOME'] || join(home, '.config'), 'containers')
  ]
  return folders.flatMap((folder) => {
    const certificates = join(folder, 'certs.d', host)
    try {
      const files = readdirSync(certificates).filter((name) => name.endsWith('.crt'))
      return files.map((name) => readFileSync(join(certificates, name), 'utf8'))
    } catch {
      return []
    }
  })
}

/**
 * The registries that this node's own jobs name. They are reached as the person's other programs reach them: with the person's
 * logins, proxies and certificates, and also in the person's own network.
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
  /** The folder for `GivenLogins`, and for temporary copies of layers. */
  dir: string
  env: NodeJS.ProcessEnv
  /** Whether a registry is asked without encryption. */
  isPlain: (host: string) => boolean
  onWait: ((text: string) => void) | undefined
}

/** Close it after use. */
export class OwnRegistries {
  readonly #options: OwnRegistriesOptions
  readonly #logins: GivenLogins
  readonly #open = new Map<string, Registry>()
  /** How each is reached. */
  readonly #web = new Map<string, Pick<WebOptions, 'ca' | 'proxyEnv'>>()
  /** Images that everybody can have, by address. */
  readonly #public = new Set<string>()

  constructor(options: OwnRegistriesOptions) {
    this.#options = options
    this.#logins = new GivenLogins(options.dir)
  }

  /** @throws ImageError registry */
  get(host: string): Registry {
    const registry =
      this.#open.get(host) ?? this.#make(host, (repository, onProblem) => this.#loginsFor(host, repository, onProblem))
    this.#open.set(host, registry)
    return registry
  }

  /** Settings or certificates may be others now. Jobs that run go on with what they have. */
  renew(): void {
    this.#open.clear()
    this.#web.clear()
  }

  /** From now on, an image is read with this login, as `loginText` writes it. */
  useLogin({ host, repository }: ImageName, login: string): void {
    if (this.#logins.set(`${host}/${repository}`, login)) this.#open.get(host)?.forget(repository)
  }

  /** Whether an image that was just read can only be had with a login. Registries do not count such a request. */
  async isPrivate({ host, repository }: ImageName, digest: string, signal: AbortSignal): Promise<boolean> {
    const address = `${host}/${repository}@${digest}`
    if (!this.get(host).hasLogin(repository) || this.#public.has(address)) return false
    const registry = this.#make(host)
    const isPublic = await registry.serves(repository, digest, signal)
    registry.close()
    signal.throwIfAborted()
    if (isPublic) this.#public.add(address)
    return !isPublic
  }

  close(): void {
    for (const registry of this.#open.values()) registry.close()
  }

  #make(host: string, logins: RegistryOptions['logins'] = () => []): Registry {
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
    const known = this.#web.get(host)
    if (known !== undefined) return known
    const web = ownWebOptions(env)
    const trusted = registryCertificates(host, env)
    const ca = trusted.length === 0 ? web.ca : [...(web.ca ?? getCACertificates()), ...trusted]
    const options = { ...web, ...(ca === undefined ? {} : { ca }) }
    this.#web.set(host, options)
    return options
  }

  /** A login that a command gave may have expired since: ECR's lasts 12 hours. Then files and helpers are asked again. */
  async *#loginsFor(host: string, repository: string, onProblem: (problem: string) => void): AsyncGenerator<Login> {
    const given = this.#logins.get(`${host}/${repository}`)
    if (given !== undefined) yield given
    const found = await findLogin({ host, repository }, this.#options.env, onProblem)
    if (found !== undefined && (given === undefined || loginText(found) !== loginText(given))) yield found
  }
}

/**
 * The certificates that a person trusts for one registry, where docker and podman look for them.
 * @param host with its port, as in the name of an image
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

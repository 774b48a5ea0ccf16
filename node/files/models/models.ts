/**
 * The model hubs of this node. Its owner chooses the one from which leases here fetch. For their own jobs, people can name
 * another, see `named-hub.ts`.
 */
import { loginRelayIn } from '../../core/login-relay-url.ts'
import type { BlobSource } from '../blob/source.ts'
import type { Manifest } from '../blob/manifest.ts'
import { StoredTokens } from '../web/stored-tokens.ts'
import { parseHubAddress, parsePinned } from './address.ts'
import { ModelError, ModelErrorCode } from './errors.ts'
import { HubClient, Repository } from './hub-client.ts'
import { type KnownModel, readKnownModel } from './known-model.ts'
import { hubOptions, namedHub, PUBLIC_HUB } from './named-hub.ts'
import { type PinnedModel, resolveModel } from './resolve.ts'

/** The setting `modelHub` of a node that asks no hub. */
export const NO_HUB = 'none'
/** The most that a list of files takes: a busy hub is waited for, and large files are read if it does not know their digests. */
const LIST_MS = 30 * 60_000
/** A command that asks what a model is goes on without an answer after this time, or somewhat later for hubs known as slow. */
const DESCRIBE_MS = 15_000
const MAX_DESCRIBE_MS = 120_000
/** A hub restricts whole repositories, except for a few files such as the model card and the license. */
const ACCESS_CHECK_FILES = 8
const ACCESS_CHECK_MS = 10_000

/** Who asks for a model. */
export interface Asking {
  /** The program that loads it, which may prefer one of several formats. */
  command?: readonly string[]
  /** The hub that the person has named. */
  hub?: string | undefined
}

/** Close it after use. */
export class Models {
  readonly #setting: string | undefined
  readonly #env: NodeJS.ProcessEnv
  readonly #onWait: (text: string) => void
  /** Has no token: whoever runs jobs here must not read what only its owner can. */
  #provider: HubClient | undefined
  #isRelayed = false
  readonly #tokens: StoredTokens
  /** For this node's own jobs, by the hub's address. */
  readonly #clients = new Map<string, HubClient>()

  /**
   * @param setting `modelHub`, which counts for everything if it is set
   * @param env the node's variables, which count for its own jobs
   * @param onWait called with a text for people when a list has to wait for a busy hub
   * @param tokens for this node's own jobs
   */
  constructor(
    setting: string | undefined,
    env: NodeJS.ProcessEnv = {},
    onWait: (text: string) => void = () => {},
    tokens = new StoredTokens()
  ) {
    this.#tokens = tokens
    this.#onWait = onWait
    this.#setting = setting
    this.#env = env
    this.#provider = setting === NO_HUB ? undefined : new HubClient(setting ?? PUBLIC_HUB)
  }

  /** The files of `hf:OWNER/MODEL` as they are now. @throws ModelError */
  async list(text: string, { command = [], hub }: Asking = {}): Promise<PinnedModel> {
    const address = parseHubAddress(text)
    return await resolveModel(this.#client(this.hubOf(hub)), address, command, AbortSignal.timeout(LIST_MS))
  }

  /** What the model's own files say about it. Undefined if the hub does not tell it soon: `list` then says why. */
  async describe(text: string, token?: string, hub?: string): Promise<KnownModel | undefined> {
    const address = parseHubAddress(text)
    try {
      if (token !== undefined) this.useToken(token, hub)
      const { silentMs = DESCRIBE_MS } = hubOptions(this.#env)
      const signal = AbortSignal.timeout(Math.min(MAX_DESCRIBE_MS, Math.max(DESCRIBE_MS, silentMs)))
      return await readKnownModel(new Repository(this.#client(this.hubOf(hub)), address.repository, signal), address)
    } catch {
      return undefined
    }
  }

  /** The hub that somebody named for a job of this node. Undefined if it is the public one. @throws ModelError */
  hubOf(asked?: string): string | undefined {
    const named = this.#setting ?? asked ?? asModelError(() => namedHub(this.#env)) ?? PUBLIC_HUB
    const hub = named.replace(/\/+$/, '')
    return hub === PUBLIC_HUB ? undefined : hub
  }

  /** The hub for leases on this node, without a token. Undefined if it asks none. */
  get providerHub(): HubClient | undefined {
    // Leases use no proxy of the owner, but a compute node has no other way out than its login node.
    if (this.#provider !== undefined && !this.#isRelayed && loginRelayIn(this.#env) !== undefined) {
      this.#isRelayed = true
      this.#provider = new HubClient(this.#setting ?? PUBLIC_HUB, hubOptions(this.#env))
    }
    return this.#provider
  }

  /** A repository that a job of this node has named, read with the user's token. @param hub as `hubOf` gives it */
  ownRepository(name: string, hub: string | undefined, signal: AbortSignal): Repository {
    return new Repository(this.#client(hub), name, signal)
  }

  /** The hub as a source for leases on this node. Undefined if it asks none. Throws `BlobError` for a list of no hub. */
  source(manifest: Manifest): BlobSource | undefined {
    return this.providerHub?.source(manifest)
  }

  /** Whether the hub for leases serves the largest of these files without a token. False if it does not answer. */
  async isPublic({ hub = '', files }: Manifest, signal: AbortSignal): Promise<boolean> {
    const pinned = parsePinned(hub)
    if (pinned === undefined || this.providerHub === undefined) return false
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(ACCESS_CHECK_MS)])
    const repository = new Repository(this.providerHub, pinned.repository, deadline)
    const checks = files
      .toSorted((a, b) => b.sizeBytes - a.sizeBytes)
      .slice(0, ACCESS_CHECK_FILES)
      .map(async ({ path }) => await repository.checkAccess(repository.fileUrl(pinned.commit, path)))
    return (await Promise.allSettled(checks)).every(({ status }) => status === 'fulfilled')
  }

  /**
   * The hub of a job of this node, as a source for providers that cannot get a model there: only this node's owner may know
   * the hub, or have a token for the model. Undefined if it is the public one, and there is no token.
   * @param hub as `hubOf` gives it
   */
  passedOn(manifest: Manifest, hub = PUBLIC_HUB): BlobSource | undefined {
    const client = this.#setting === NO_HUB && hub === PUBLIC_HUB ? undefined : this.#client(hub)
    return hub === PUBLIC_HUB && client?.hasToken !== true ? undefined : client?.source(manifest)
  }

  /** From now on, this node's own jobs read models with this token. */
  useToken(token: string, asked?: string): void {
    this.#tokens.set(this.hubOf(asked) ?? PUBLIC_HUB, token)
  }

  close(): void {
    for (const client of [this.#provider, ...this.#clients.values()]) client?.close()
  }

  #client(hub = PUBLIC_HUB): HubClient {
    if (hub === NO_HUB)
      throw new ModelError(ModelErrorCode.hub, `this node has no model hub configured: set one with SWARM_MODEL_HUB`)
    const client =
      this.#clients.get(hub) ??
      new HubClient(hub, {
        ...asModelError(() => hubOptions(this.#env)),
        token: () => this.#tokens.get(hub),
        onWait: this.#onWait
      })
    this.#clients.set(hub, client)
    return client
  }
}

function asModelError<T>(read: () => T): T {
  try {
    return read()
  } catch (cause) {
    throw new ModelError(ModelErrorCode.hub, (cause as Error).message, { cause })
  }
}

/**
 * This node's model hubs. The owner chooses the hub that leases download from. Users can choose another for the jobs
 * that they submit, see `named-hub.ts`.
 */
import { loginRelayIn } from '../../core/login-relay-url.ts'
import type { BlobSource } from '../blob/source.ts'
import type { Manifest } from '../blob/manifest.ts'
import { StoredTokens } from '../web/stored-tokens.ts'
import { isRepository, isRevision, parseHubAddress, parsePinned } from './address.ts'
import { ModelError, ModelErrorCode } from './errors.ts'
import { filesOf } from './file-list.ts'
import { HubClient, Repository } from './hub-client.ts'
import { type KnownModel, readKnownModel } from './known-model.ts'
import { hubOptions, namedHub, PUBLIC_HUB } from './named-hub.ts'
import { type PinnedModel, resolveModel } from './resolve.ts'

/** The value of the `modelHub` setting that disables hub access. */
export const NO_HUB = 'none'
/**
 * The timeout for listing files. It allows for waiting on a busy hub, and for hashing large files whose digests the hub
 * lacks.
 */
const LIST_TIMEOUT_MS = 30 * 60_000
/**
 * The timeout for `describe`, after which the command continues without the metadata. A longer idle timeout for the hub
 * (`silentMs`) raises it, up to `MAX_DESCRIBE_TIMEOUT_MS`.
 */
const DESCRIBE_TIMEOUT_MS = 15_000
const MAX_DESCRIBE_TIMEOUT_MS = 120_000
/**
 * Checking the largest files is enough: a hub restricts whole repositories, except for a few files such as the model
 * card and the license.
 */
const ACCESS_CHECK_FILES = 8
const ACCESS_CHECK_TIMEOUT_MS = 10_000

/** The context in which a model is requested. */
export interface ModelRequestContext {
  /** The program that loads it, which may prefer one of several formats. */
  command?: readonly string[]
  /** The hub that the user specified. */
  hub?: string | undefined
}

/** Close it after use. */
export class Models {
  readonly #setting: string | undefined
  readonly #env: NodeJS.ProcessEnv
  readonly #onWait: (text: string) => void
  /** The client for leases. It has no token, so that other nodes' jobs cannot read the owner's private models. */
  #leaseClient: HubClient | undefined
  #usesLoginRelay = false
  /** Keyed by hub URL. */
  readonly tokens: StoredTokens
  /** Clients for this node's own jobs, keyed by hub URL. */
  readonly #clients = new Map<string, HubClient>()

  /**
   * @param setting the `modelHub` setting, which overrides every other choice of hub
   * @param env the node's environment, which applies to its own jobs
   * @param onWait called with a message for the user while waiting for a busy hub
   * @param tokens the hub tokens for this node's own jobs
   */
  constructor(
    setting: string | undefined,
    env: NodeJS.ProcessEnv = {},
    onWait: (text: string) => void = () => {},
    tokens = new StoredTokens()
  ) {
    this.tokens = tokens
    this.#onWait = onWait
    this.#setting = setting
    this.#env = env
    this.#leaseClient = setting === NO_HUB ? undefined : new HubClient(setting ?? PUBLIC_HUB)
  }

  /** Resolves `hf:OWNER/MODEL` to its current files. @throws ModelError */
  async list(text: string, { command = [], hub }: ModelRequestContext = {}): Promise<PinnedModel> {
    const address = parseHubAddress(text)
    return await resolveModel(this.#client(this.hubOf(hub)), address, command, AbortSignal.timeout(LIST_TIMEOUT_MS))
  }

  /** Reads a model's metadata. Returns undefined on a hub error or timeout, which a later `list` call reports. */
  async describe(text: string, token?: string, hub?: string): Promise<KnownModel | undefined> {
    const address = parseHubAddress(text)
    try {
      if (token !== undefined) this.useToken(token, hub)
      const { silentMs = DESCRIBE_TIMEOUT_MS } = hubOptions(this.#env)
      const signal = AbortSignal.timeout(Math.min(MAX_DESCRIBE_TIMEOUT_MS, Math.max(DESCRIBE_TIMEOUT_MS, silentMs)))
      return await readKnownModel(new Repository(this.#client(this.hubOf(hub)), address.repository, signal), address)
    } catch {
      return undefined
    }
  }

  /** The commit that a branch or tag names now. Undefined if the hub does not say. */
  async commitOf(name: string, revision: string): Promise<string | undefined> {
    if (!isRepository(name) || !isRevision(revision)) return undefined
    try {
      const repository = this.ownRepository(name, this.hubOf(), AbortSignal.timeout(DESCRIBE_TIMEOUT_MS))
      return (await filesOf(repository, revision)).commit
    } catch {
      return undefined
    }
  }

  /** The hub to use for this node's own jobs. Undefined for the public one. @throws ModelError */
  hubOf(requestedHub?: string): string | undefined {
    const configured = this.#setting ?? requestedHub ?? asModelError(() => namedHub(this.#env)) ?? PUBLIC_HUB
    const hub = configured.replace(/\/+$/, '')
    return hub === PUBLIC_HUB ? undefined : hub
  }

  /** The hub client for leases on this node, without a token. Undefined if hub access is disabled. */
  get providerHub(): HubClient | undefined {
    // Leases normally do not use the owner's proxy, but a compute node in a Slurm cluster can reach the internet only
    // through its login node.
    if (this.#leaseClient !== undefined && !this.#usesLoginRelay && loginRelayIn(this.#env) !== undefined) {
      this.#usesLoginRelay = true
      this.#leaseClient = new HubClient(this.#setting ?? PUBLIC_HUB, hubOptions(this.#env))
    }
    return this.#leaseClient
  }

  /**
   * Opens a repository for one of this node's own jobs, with the user's token.
   * @param hub the result of `hubOf`
   */
  ownRepository(name: string, hub: string | undefined, signal: AbortSignal): Repository {
    return new Repository(this.#client(hub), name, signal)
  }

  /**
   * The hub as a source for leases on this node. Undefined if hub access is disabled. Throws `BlobError` if the
   * manifest is not from a hub.
   */
  source(manifest: Manifest): BlobSource | undefined {
    return this.providerHub?.source(manifest)
  }

  /** Whether the hub for leases serves the largest of these files without a token. False if it does not respond. */
  async isPublic({ hub = '', files }: Manifest, signal: AbortSignal): Promise<boolean> {
    const pinned = parsePinned(hub)
    if (pinned === undefined || this.providerHub === undefined) return false
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(ACCESS_CHECK_TIMEOUT_MS)])
    const repository = new Repository(this.providerHub, pinned.repository, deadline)
    return await servesLargest(repository, pinned.commit, files)
  }

  /** Whether this node's own jobs can download a model, with its token if it has one. False if the hub is silent. */
  async isReadable(text: string, hub?: string): Promise<boolean> {
    try {
      const address = parseHubAddress(text)
      const repository = this.ownRepository(
        address.repository,
        this.hubOf(hub),
        AbortSignal.timeout(DESCRIBE_TIMEOUT_MS)
      )
      const { commit, files } = await filesOf(repository, address.revision)
      return await servesLargest(repository, commit, files)
    } catch {
      return false
    }
  }

  /**
   * The source from which this node proxies a model to providers that cannot download it, because the hub is private or
   * the model needs a token. Undefined for the public hub without a token.
   * @param hub the result of `hubOf`
   */
  passedOn(manifest: Manifest, hub = PUBLIC_HUB): BlobSource | undefined {
    const client = this.#setting === NO_HUB && hub === PUBLIC_HUB ? undefined : this.#client(hub)
    return hub === PUBLIC_HUB && client?.hasToken !== true ? undefined : client?.source(manifest)
  }

  /** Sets the token with which this node's own jobs read models. */
  useToken(token: string, requestedHub?: string): void {
    this.tokens.set(this.hubOf(requestedHub) ?? PUBLIC_HUB, token)
  }

  close(): void {
    for (const client of [this.#leaseClient, ...this.#clients.values()]) client?.close()
  }

  #client(hub = PUBLIC_HUB): HubClient {
    if (hub === NO_HUB)
      throw new ModelError(ModelErrorCode.hub, `this node has no model hub configured: set one with SWARM_MODEL_HUB`)
    const client =
      this.#clients.get(hub) ??
      new HubClient(hub, {
        ...asModelError(() => hubOptions(this.#env)),
        token: () => this.tokens.get(hub),
        onRejected: (token) => {
          // A command may have sent a new token meanwhile.
          if (this.tokens.get(hub) === token) this.tokens.delete(hub)
        },
        onWait: this.#onWait
      })
    this.#clients.set(hub, client)
    return client
  }
}

async function servesLargest(
  repository: Repository,
  commit: string,
  files: ReadonlyArray<{ path: string; sizeBytes: number | undefined }>
): Promise<boolean> {
  const checks = files
    .toSorted((a, b) => (b.sizeBytes ?? 0) - (a.sizeBytes ?? 0))
    .slice(0, ACCESS_CHECK_FILES)
    .map(async ({ path }) => await repository.checkAccess(repository.fileUrl(commit, path)))
  return (await Promise.allSettled(checks)).every(({ status }) => status === 'fulfilled')
}

function asModelError<T>(read: () => T): T {
  try {
    return read()
  } catch (cause) {
    throw new ModelError(ModelErrorCode.hub, (cause as Error).message, { cause })
  }
}

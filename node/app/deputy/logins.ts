/**
 * Keeps the user's logins on a deputy only while its work needs them. What is needed follows from the unfinished work
 * itself, so a crash has no record to lose.
 */
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Queue } from '../../core/queues.ts'
import type { DataNode, LoginNames } from '../../files/data/data-node.ts'
import { parseImageName } from '../../files/images/name.ts'
import type { Models } from '../../files/models/models.ts'
import { PUBLIC_HUB } from '../../files/models/named-hub.ts'
import type { JobSources } from '../../jobs/job.ts'
import { type Sources, sourcesOf } from '../remote/sources.ts'
import type { Logins } from '../remote/wire.ts'

/** The temporary files of a write that a crash has interrupted, and the saved content of damaged files. */
const LEFTOVERS = ['bucket-logins.json.*', 'hub-tokens.json.*', 'images/file-logins.json.*']

export interface DeputyLoginsOptions {
  data: Pick<DataNode, 'logins' | 'retainLogins' | 'useBucketLogin' | 'useToken' | 'useLogin'>
  dataDir: string
  /** The jobs of all unfinished work. */
  unfinished: () => Promise<JobSources[]>
  /** Has no token. */
  models: Pick<Models, 'hubOf' | 'isReadable'>
}

/** The logins of one command. They are kept until it ends, because its work is not listed at once. */
export interface Loan extends AsyncDisposable {
  give: (logins: Logins) => Promise<void>
}

export class DeputyLogins {
  readonly #options: DeputyLoginsOptions
  /** A sweep must not delete a login that arrives while it lists the work. */
  readonly #queue = new Queue()
  readonly #loans = new Set<LoginNames[]>()
  /** Whether anybody can read a model, by its hub and address. */
  readonly #isPublic = new Map<string, boolean>()

  constructor(options: DeputyLoginsOptions) {
    this.#options = options
    for (const file of globSync(LEFTOVERS, { cwd: options.dataDir })) rmSync(join(options.dataDir, file))
  }

  borrow(): Loan {
    const loan: LoginNames[] = []
    this.#loans.add(loan)
    return {
      give: async (logins) => await this.#queue.run(async () => void loan.push(this.#store(logins))),
      [Symbol.asyncDispose]: async () => {
        this.#loans.delete(loan)
        if (loan.length > 0) await this.sweep()
      }
    }
  }

  /** Deletes the logins that no work needs. */
  async sweep(): Promise<void> {
    const { data, unfinished } = this.#options
    await this.#queue.run(async () => {
      const { buckets, hubs, repositories } = data.logins()
      if (buckets.length + hubs.length + repositories.length === 0) return
      // Before the list, which may lack the work of a command that ends meanwhile.
      const lent = [...this.#loans].flat()
      const sources = sourcesOf(await unfinished())
      const needed = {
        urls: sources.buckets.map(({ url }) => url),
        hubs: hubs.length === 0 ? [] : await this.#hubsWithClosedModels(sources.models),
        repositories: sources.images.map(repositoryOf)
      }
      data.retainLogins([needed, ...lent])
    })
  }

  /** Deletes all logins, also those of running work. */
  logOut(): void {
    this.#options.data.retainLogins([])
  }

  #store({ buckets, hubs, images }: Logins): LoginNames {
    const { data } = this.#options
    for (const { url, login } of buckets) {
      // Work that reads a public bucket must not take the keys from work that writes to it.
      const stored = data.logins().buckets.find((each) => each.url === url && each.endpoint === login.endpoint)
      data.useBucketLogin([url], { ...login, keys: login.keys ?? stored?.keys })
    }
    if (hubs.length > 0) this.#isPublic.clear()
    for (const { token, hub } of hubs) data.useToken(token, hub)
    for (const { image, login } of images) data.useLogin(image, login)
    return {
      urls: buckets.map(({ url }) => url),
      hubs: hubs.map(({ hub }) => this.#hubOf(hub)),
      repositories: images.map(({ image }) => repositoryOf(image))
    }
  }

  /** A model counts as closed until its hub has served it without a token. */
  async #hubsWithClosedModels(models: Sources['models']): Promise<string[]> {
    const hubs = models.map(async ({ address, hub }) => {
      const key = `${this.#hubOf(hub)} ${address}`
      if (!this.#isPublic.has(key)) this.#isPublic.set(key, await this.#options.models.isReadable(address, hub))
      return this.#isPublic.get(key) === true ? [] : this.#hubOf(hub)
    })
    return (await Promise.all(hubs)).flat()
  }

  #hubOf(requested: string | undefined): string {
    return this.#options.models.hubOf(requested) ?? PUBLIC_HUB
  }
}

function repositoryOf(image: string): string {
  const { host, repository } = parseImageName(image)
  return `${host}/${repository}`
}

/** Where the host keeps results, and their download into the directory that the user asked for. */
import { hash, randomUUID } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, realpath } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { keepOutOfArchives } from '../../files/ignored-results.ts'
import { byPath, Download, type EarlierResults, type Messages } from './download.ts'
import type { SshLink } from './ssh-link.ts'
import { type Entry, withArgument } from './wire.ts'

const MACHINE_ID = 'machine-id'

type Link = Pick<SshLink, 'root' | 'call' | 'read'>

export class Results {
  readonly #link: Link
  readonly #records: string
  readonly #messages: Messages

  /** @param records a directory for what was asked for and downloaded */
  constructor(link: Link, records: string, messages: Messages) {
    this.#link = link
    this.#records = records
    this.#messages = messages
  }

  /** The same for each re-run, since maps and pipelines resume in their directory. */
  async hostFolder(output: string): Promise<string> {
    // A laptop's hostname can change with its network.
    if (this.#load(MACHINE_ID) === undefined) await this.#save(MACHINE_ID, randomUUID())
    const id = idOf(`${this.#load<string>(MACHINE_ID)} ${output}`)
    await this.#save(id, output)
    return join(this.#link.root, 'results', id, output)
  }

  /** The host cannot choose where this machine writes: what was not asked for here goes to `swarm-results`. */
  localFolder(onHost: string): string {
    const [, id = 'none', path = ''] = /\/results\/([0-9a-f]{32})(\/.*)/s.exec(resolve(onHost)) ?? []
    const asked = this.#load<string>(id)
    // Jobs of the same second get numbered directories.
    const isAsked = asked !== undefined && (isWithin(path, asked) || path.replace(/-\d+$/, '') === asked)
    return isAsked ? path : resolve('swarm-results', `${basename(resolve(onHost))}-${idOf(onHost).slice(0, 6)}`)
  }

  /** Downloads what is new, and the earlier results that the host keeps beside the directory. */
  async download(onHost: string): Promise<void> {
    const folder = this.localFolder(onHost)
    const numbers = await this.#link.call<number[]>('GET', withArgument('/earlier', onHost))
    const earlier = await Promise.all(
      numbers.map(async (number) => {
        const suffix = `.earlier-${Math.trunc(number)}`
        return { from: onHost + suffix, folder: folder + suffix, entries: byPath(await this.#list(onHost + suffix)) }
      })
    )
    await this.#copy(onHost, folder, await this.#list(onHost), earlier)
    for (const one of earlier) await this.#copy(one.from, one.folder, [...one.entries.values()], [])
  }

  async #list(onHost: string): Promise<Entry[]> {
    return await this.#link.call<Entry[]>('GET', withArgument('/entries', onHost))
  }

  async #copy(onHost: string, folder: string, entries: Entry[], earlier: EarlierResults[]): Promise<void> {
    if (entries.length === 0) return
    await keepOutOfArchives(folder, resolve('.'))
    await mkdir(folder, { recursive: true })
    const top = await realpath(folder)
    const record = `${idOf(top)}.files`
    const read = async (path: string) => await this.#link.read('GET', withArgument('/file', join(onHost, path)))
    await new Download({ ...this.#messages, top, earlier, read }).run(entries, this.#load<Entry[]>(record) ?? [])
    await this.#save(record, entries)
  }

  #load<T>(name: string): T | undefined {
    const file = join(this.#records, name)
    return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as T) : undefined
  }

  async #save(name: string, value: unknown): Promise<void> {
    await mkdir(this.#records, { recursive: true })
    await replaceFile(join(this.#records, name), JSON.stringify(value))
  }
}

function idOf(text: string): string {
  return hash('sha256', text).slice(0, 32)
}

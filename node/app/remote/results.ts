/** For `swarm --on HOST`: maps result directories between the remote host and this machine, and downloads them. */
import { hash, randomUUID } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, realpath } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import type { Readable } from 'node:stream'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { excludeFromUploads } from '../../files/ignored-results.ts'
import { plain } from '../format/text.ts'
import { byPath, Download, type EarlierResults, type Messages } from './download.ts'
import type { HostLink } from './host-link.ts'
import type { FileToSend } from './joined-files.ts'
import { KnownDigests } from './known-digests.ts'
import { machineAdvice } from './ssh-link.ts'
import { type Entry, withArgument } from './wire.ts'

const MACHINE_ID = 'machine-id'

type Link = Pick<HostLink, 'root' | 'call' | 'read'>
type Arrival = Pick<HostLink, 'host' | 'machine'>
/** Services have their own record, so that a later job on another machine does not hide where they run. */
type Submitted = 'submission' | 'service'

export interface Detour {
  problem: string
  advice: string
}

export class Results {
  readonly #link: Link
  readonly #stateDir: string
  readonly #messages: Messages

  /** @param stateDir stores the requested output paths, the lists of downloaded files, and the digests of uploads */
  constructor(link: Link, stateDir: string, messages: Messages) {
    this.#link = link
    this.#stateDir = stateDir
    this.#messages = messages
  }

  /**
   * Returns the host's directory for `output`. It is stable across re-runs, since maps and pipelines resume from it.
   */
  async hostFolder(output: string): Promise<string> {
    // Use a random ID, because a laptop's hostname can change with its network.
    if (this.#load(MACHINE_ID) === undefined) await this.#save(MACHINE_ID, randomUUID())
    const id = idOf(`${this.#load<string>(MACHINE_ID)} ${output}`)
    await this.#save(id, output)
    return join(this.#link.root, 'results', id, output)
  }

  /**
   * The host must not choose where this machine writes, so a path that was not requested locally maps to
   * `swarm-results`.
   */
  localFolder(hostPath: string): string {
    const [, id = 'none', path = ''] = /\/results\/([0-9a-f]{32})(\/.*)/s.exec(resolve(hostPath)) ?? []
    const requestedPath = this.#load<string>(id)
    // Jobs submitted in the same second get a numeric suffix on their directories.
    const isRequested =
      requestedPath !== undefined && (isWithin(path, requestedPath) || path.replace(/-\d+$/, '') === requestedPath)
    return isRequested ? path : resolve('swarm-results', `${basename(resolve(hostPath))}-${idOf(hostPath).slice(0, 6)}`)
  }

  /** Defined if an ssh name has led to another machine than at the last submission. A cluster's name leads to several. */
  detour({ host, machine }: Arrival, what: Submitted): Detour | undefined {
    const last = this.#load<string>(machineFile(host, what))
    if (last === undefined || machine === undefined || last === machine) return undefined
    const problem = plain(`${host} led to ${machine}, but your last ${what} went to ${last}`)
    return { problem, advice: plain(machineAdvice(host, last)) }
  }

  async saveMachine({ host, machine }: Arrival, what: Submitted): Promise<void> {
    const file = machineFile(host, what)
    if (machine !== undefined && machine !== this.#load<string>(file)) await this.#save(file, machine)
  }

  digestsOf(project: string): KnownDigests {
    return new KnownDigests(join(this.#stateDir, `${idOf(project)}.digests`))
  }

  /** Downloads new and changed files, and the backups of earlier results that the host keeps beside the directory. */
  async download(hostPath: string): Promise<void> {
    const folder = this.localFolder(hostPath)
    const numbers = await this.#link.call<number[]>('GET', withArgument('/earlier', hostPath))
    const earlier = await Promise.all(
      numbers.map(async (number) => {
        const suffix = `.earlier-${Math.trunc(number)}`
        return {
          from: hostPath + suffix,
          folder: folder + suffix,
          entries: byPath(await this.#list(hostPath + suffix))
        }
      })
    )
    await this.#copy(hostPath, folder, await this.#list(hostPath), earlier)
    for (const backup of earlier) await this.#copy(backup.from, backup.folder, [...backup.entries.values()], [])
  }

  async #list(hostPath: string): Promise<Entry[]> {
    return await this.#link.call<Entry[]>('GET', withArgument('/entries', hostPath))
  }

  async #copy(hostPath: string, folder: string, entries: Entry[], earlier: EarlierResults[]): Promise<void> {
    if (entries.length === 0) return
    await excludeFromUploads(folder, resolve('.'))
    await makeFolder(folder)
    const top = await realpath(folder)
    const manifestName = `${idOf(top)}.files`
    const read = async (files: FileToSend[]): Promise<Readable> => {
      const onHost = files.map((file) => ({ ...file, path: join(hostPath, file.path) }))
      return await this.#link.read('POST', '/files', JSON.stringify(onHost))
    }
    await new Download({ ...this.#messages, top, earlier, read }).run(entries, this.#load<Entry[]>(manifestName) ?? [])
    await this.#save(manifestName, entries)
  }

  #load<T>(name: string): T | undefined {
    const file = join(this.#stateDir, name)
    return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as T) : undefined
  }

  async #save(name: string, value: unknown): Promise<void> {
    await mkdir(this.#stateDir, { recursive: true })
    await replaceFile(join(this.#stateDir, name), JSON.stringify(value))
  }
}

function machineFile(host: string, what: Submitted): string {
  return `${idOf(host)}.${what === 'service' ? 'service-machine' : 'machine'}`
}

function idOf(text: string): string {
  return hash('sha256', text).slice(0, 32)
}

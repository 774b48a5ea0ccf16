/** Gets the examples of `swarm finetune` from a file or a hub, checked, and converted if the program cannot read them. */
import { accessSync, constants, statSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { isDiskFull } from '../../../core/disk/disk-space.ts'
import { isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import { Models } from '../../../files/models/models.ts'
import { personalToken } from '../../../files/models/named-hub.ts'
import type { ColumnMap } from '../../../workloads/fine-tuning/data/columns.ts'
import { ExamplesError } from '../../../workloads/fine-tuning/data/errors.ts'
import {
  convertExamples,
  type Findings,
  prepareExamples,
  type ReadOptions
} from '../../../workloads/fine-tuning/data/prepare.ts'
import type { ExamplesFile } from '../../../workloads/fine-tuning/data/rows.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { bytes, count } from '../../format/units.ts'
import type { Scratch } from './scratch.ts'

/** For one dataset, however large. A hub that falls silent ends the download much earlier. */
const DOWNLOAD_MS = 6 * 3_600_000

export type SetName = 'training' | 'validation'

/** What the command provides for reading examples. */
export interface Reading {
  scratch: Scratch
  env?: NodeJS.ProcessEnv
  modelHub?: string | undefined
  signal?: AbortSignal
  onProgress?: (text: string) => void
}

export interface ExampleSet {
  name: SetName
  /** For messages. */
  label: string
  /** The absolute path of the user's file, or the pinned address on the hub. */
  source: string
  /** What the job gets. It differs from `source` if that was converted. */
  path: string
  findings: Findings
}

interface Rules {
  columns: ColumnMap
  template: string | undefined
}

/** @throws UsageError, ModelError, and CliError for a full disk */
export async function readExamples(name: SetName, typed: string, rules: Rules, reading: Reading): Promise<ExampleSet> {
  const onProgress = (examples: number): void =>
    reading.onProgress?.(`reading ${plain(typed)}: ${count(examples, 'example')}`)
  const options = { ...rules, signal: reading.signal, onProgress }
  try {
    return await (isHubAddress(typed) ? fromHub : fromFile)(name, typed, options, reading)
  } catch (cause) {
    if (cause instanceof ExamplesError)
      throw new UsageError(plain(cause.message), [cause.hint, cause.columnsHint].filter(Boolean).join('; '), { cause })
    if (!isDiskFull(cause)) throw cause
    const problem = `the disk is full, so ${plain(typed)} cannot be converted in ${reading.scratch.parent}`
    throw internalError('ERR_DISK_FULL', problem, 'free some space there, or set XDG_CACHE_HOME', { cause })
  }
}

async function fromFile(name: SetName, typed: string, options: ReadOptions, { scratch }: Reading): Promise<ExampleSet> {
  try {
    accessSync(typed, constants.R_OK)
  } catch (cause) {
    throw new UsageError(`${typed}: cannot be read (${(cause as NodeJS.ErrnoException).code})`, '', { cause })
  }
  // It is read more than once, so a pipe would be empty by then.
  if (!statSync(typed).isFile()) throw new UsageError(`${typed} is not a regular file`, 'save the examples in one file')
  const source = resolve(typed)
  const target = async (): Promise<string> => join(await scratch.folder(), `${name}.jsonl`)
  return { name, label: typed, source, ...(await prepareExamples({ path: source, name: typed }, target, options)) }
}

async function fromHub(name: SetName, typed: string, options: ReadOptions, reading: Reading): Promise<ExampleSet> {
  const { scratch, env = {}, modelHub, signal, onProgress } = reading
  const address = parseHubAddress(typed)
  if (!address.repository.startsWith('datasets/'))
    throw new UsageError(
      `${plain(typed)} is the address of a model`,
      `a dataset is like hf:datasets/${address.repository}`
    )
  const { downloadFile, findSplit } = await import('../../../files/models/dataset.ts')
  const models = new Models(modelHub, env, onProgress)
  try {
    const token = personalToken(env)
    if (token !== undefined) models.useToken(token)
    const deadline = AbortSignal.any([AbortSignal.timeout(DOWNLOAD_MS), ...(signal === undefined ? [] : [signal])])
    const repository = models.ownRepository(address.repository, models.hubOf(), deadline)
    const split = await findSplit(repository, address, name === 'training' ? 'train' : 'validation')
    const folder = await scratch.folder()
    // One file at a time is on the disk, and a wrong layout is refused after the first.
    async function* downloads(): AsyncGenerator<ExamplesFile> {
      const path = join(folder, 'download')
      for (const [at, file] of split.files.entries()) {
        const size = file.sizeBytes === undefined ? '' : ` of ${bytes(file.sizeBytes)}`
        await downloadFile(repository, split.commit, file, path, (received) =>
          onProgress?.(
            `downloading ${plain(file.path)} (${at + 1} of ${split.files.length}): ${bytes(received)}${size}`
          )
        )
        yield { path, name: `${repository.wanted}/${file.path}` }
      }
      await rm(path)
    }
    const path = join(folder, `${name}.jsonl`)
    const findings = await convertExamples(downloads(), path, options)
    return { name, label: `${repository.wanted}/${split.name}`, source: split.address, path, findings }
  } finally {
    models.close()
  }
}

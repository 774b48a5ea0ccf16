/**
 * Loads the examples for `swarm finetune` from a file or a hub, validates them, and converts them if the training
 * program cannot read their format.
 */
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

/** The total time limit for one dataset, regardless of size. A stalled download hits an idle timeout much earlier. */
const DOWNLOAD_TIMEOUT_MS = 6 * 3_600_000

export type SetName = 'training' | 'validation'

/** The context that the caller provides for reading examples. */
export interface ExamplesContext {
  scratch: Scratch
  env?: NodeJS.ProcessEnv
  modelHub?: string | undefined
  signal?: AbortSignal
  onProgress?: (text: string) => void
}

export interface ExampleSet {
  name: SetName
  /** The name shown in messages. */
  label: string
  /** The absolute path of the user's file, or the pinned address on the hub. */
  source: string
  /** The file that the job receives. It differs from `source` if the examples were converted. */
  path: string
  findings: Findings
}

interface ReadRules {
  columns: ColumnMap
  template: string | undefined
  chat?: boolean | undefined
}

/** @throws UsageError, ModelError, and CliError for a full disk */
export async function readExamples(
  name: SetName,
  location: string,
  rules: ReadRules,
  context: ExamplesContext
): Promise<ExampleSet> {
  const onProgress = (examples: number): void =>
    context.onProgress?.(`reading ${plain(location)}: ${count(examples, 'example')}`)
  const options = { ...rules, signal: context.signal, onProgress }
  try {
    return await (isHubAddress(location) ? fromHub : fromFile)(name, location, options, context)
  } catch (cause) {
    if (cause instanceof ExamplesError)
      throw new UsageError(plain(cause.message), [cause.hint, cause.columnsHint].filter(Boolean).join('; '), { cause })
    if (!isDiskFull(cause)) throw cause
    const problem = `the disk is full, so ${plain(location)} cannot be converted in ${context.scratch.parent}`
    throw internalError('ERR_DISK_FULL', problem, 'free some space there, or set XDG_CACHE_HOME', { cause })
  }
}

async function fromFile(
  name: SetName,
  location: string,
  options: ReadOptions,
  { scratch }: ExamplesContext
): Promise<ExampleSet> {
  try {
    accessSync(location, constants.R_OK)
  } catch (cause) {
    throw new UsageError(`${location}: cannot be read (${(cause as NodeJS.ErrnoException).code})`, '', { cause })
  }
  // The file is read more than once, which a pipe does not allow.
  if (!statSync(location).isFile())
    throw new UsageError(`${location} is not a regular file`, 'save the examples in one file')
  const source = resolve(location)
  const target = async (): Promise<string> => join(await scratch.folder(), `${name}.jsonl`)
  return {
    name,
    label: location,
    source,
    ...(await prepareExamples({ path: source, name: location }, target, options))
  }
}

async function fromHub(
  name: SetName,
  location: string,
  options: ReadOptions,
  context: ExamplesContext
): Promise<ExampleSet> {
  const { scratch, env = {}, modelHub, signal, onProgress } = context
  const address = parseHubAddress(location)
  if (!address.repository.startsWith('datasets/'))
    throw new UsageError(
      `${plain(location)} is the address of a model`,
      `a dataset is like hf:datasets/${address.repository}`
    )
  const { downloadFile, findSplit } = await import('../../../files/models/dataset.ts')
  const models = new Models(modelHub, env, onProgress)
  try {
    const token = personalToken(env)
    if (token !== undefined) models.useToken(token)
    const deadline = AbortSignal.any([
      AbortSignal.timeout(DOWNLOAD_TIMEOUT_MS),
      ...(signal === undefined ? [] : [signal])
    ])
    const repository = models.ownRepository(address.repository, models.hubOf(), deadline)
    const split = await findSplit(repository, address, name === 'training' ? 'train' : 'validation')
    const folder = await scratch.folder()
    // Download one file at a time, to save disk space and to reject a wrong layout after the first file.
    async function* downloads(): AsyncGenerator<ExamplesFile> {
      const path = join(folder, 'download')
      for (const [index, file] of split.files.entries()) {
        const size = file.sizeBytes === undefined ? '' : ` of ${bytes(file.sizeBytes)}`
        await downloadFile(repository, split.commit, file, path, (received) =>
          onProgress?.(
            `downloading ${plain(file.path)} (${index + 1} of ${split.files.length}): ${bytes(received)}${size}`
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

/**
 * Reads a model's metadata from its small config files, so that the right program can be chosen before anything is
 * installed. Large files are not read.
 */
import type { HubAddress } from './address.ts'
import { chooseFiles, defaultGgufPatterns } from './choice.ts'
import { describeFiles, filesOf, type HubFile } from './file-list.ts'
import type { Repository } from './hub-client.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'

/** Path patterns of the files that describe a model's task and prompt format. */
const CONFIG_FILE_PATTERNS: readonly RegExp[] = [
  /^(config|generation_config|tokenizer_config|preprocessor_config|modules|model_index|adapter_config|params)\.json$/,
  /^config_sentence_transformers\.json$/,
  /^[^/]+_Pooling\/config\.json$/,
  /^chat_template\.(json|jinja)$/
]
/** Older tokenizer configs contain lists of a few MB. */
const MAX_CONFIG_BYTES = 16 * 1024 * 1024

/** A model as its files describe it. */
export interface KnownModel {
  /** `OWNER/MODEL`. */
  repository: string
  commit?: string
  /** The file patterns to add to the model's address to select one of several variants. Empty if there is only one. */
  patterns: string
  /** The files that a program downloads. Some hubs do not report their sizes. */
  files: ReadonlyArray<Pick<HubFile, 'path' | 'sizeBytes'>>
  /** All files of the repository. */
  paths: readonly string[]
  /** The contents of the config files, keyed by path. */
  texts: ReadonlyMap<string, string>
}

/** The total size of a model's files, or undefined if the hub does not report every size. */
export function sizeOfModel({ files }: Pick<KnownModel, 'files'>): number | undefined {
  const sizes = files.map(({ sizeBytes }) => sizeBytes)
  return sizes.includes(undefined) ? undefined : sizes.reduce<number>((sum, each) => sum + (each ?? 0), 0)
}

/** Parses one of the config files, such as `config.json`. Returns `{}` if the model has no such file. */
export function modelConfigIn({ texts }: Pick<KnownModel, 'texts'>, path: string): Record<string, unknown> {
  return tryParseJsonObject(texts.get(path) ?? '') ?? {}
}

/** Downloads a model's config files from the hub. @throws ModelError */
export async function readKnownModel(repository: Repository, address: HubAddress): Promise<KnownModel> {
  const { commit, files: allFiles } = await filesOf(repository, address.revision)
  const paths = allFiles.map(({ path }) => path)
  const patterns =
    address.files === '' && !paths.some((path) => /\.safetensors$/i.test(path)) ? defaultGgufPatterns(paths) : ''
  const chosen = new Set(chooseFiles(paths, address.files || patterns, repository.wanted))
  const chosenFiles = allFiles.filter(({ path }) => chosen.has(path))
  const files = await describeFiles(repository, commit, chosenFiles)
  const configFiles = allFiles.filter(
    ({ path, sizeBytes = 0 }) => CONFIG_FILE_PATTERNS.some((each) => each.test(path)) && sizeBytes < MAX_CONFIG_BYTES
  )
  const texts = await Promise.all(
    configFiles.map(async ({ path }) => [path, await repository.text(repository.fileUrl(commit, path))] as const)
  )
  return { repository: address.repository, commit, patterns, files, paths, texts: new Map(texts) }
}

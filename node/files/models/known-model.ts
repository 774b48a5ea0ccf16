/**
 * What a model's own small files say about it, so that the right program is chosen before anything is installed. Large files
 * are not read.
 */
import type { HubAddress } from './address.ts'
import { chooseFiles, usualGguf } from './choice.ts'
import { describeFiles, filesOf, type HubFile } from './file-list.ts'
import type { Repository } from './hub-client.ts'
import { fieldsIn } from '../../core/text/json.ts'

/** Files that say what a model is for and how it wants to be asked. Patterns for the paths of a repository. */
const TOLD_IN: readonly RegExp[] = [
  /^(config|generation_config|tokenizer_config|preprocessor_config|modules|model_index|adapter_config|params)\.json$/,
  /^config_sentence_transformers\.json$/,
  /^[^/]+_Pooling\/config\.json$/,
  /^chat_template\.(json|jinja)$/
]
/** Old files of tokenizers have lists of a few MB. */
const MAX_TOLD_BYTES = 16 * 1024 * 1024

/** A model as its files describe it. */
export interface KnownModel {
  /** `OWNER/MODEL`. */
  repository: string
  commit?: string
  /** The files that a program has to name in the model's address to get one of several. Empty if there is only one. */
  patterns: string
  /** The files that a program gets. Of some hubs the sizes are not known. */
  files: ReadonlyArray<Pick<HubFile, 'path' | 'sizeBytes'>>
  /** All files of the repository. */
  paths: readonly string[]
  /** What is in the small files that describe it, by path. */
  texts: ReadonlyMap<string, string>
}

/** The bytes of a model's files, or undefined if the hub does not tell them all. */
export function sizeOfModel({ files }: Pick<KnownModel, 'files'>): number | undefined {
  const sizes = files.map(({ sizeBytes }) => sizeBytes)
  return sizes.includes(undefined) ? undefined : sizes.reduce<number>((sum, each) => sum + (each ?? 0), 0)
}

/** An object in one of the small files, such as `config.json`. Empty if the model has no such file. */
export function objectIn({ texts }: Pick<KnownModel, 'texts'>, path: string): Record<string, unknown> {
  return fieldsIn(texts.get(path) ?? '') ?? {}
}

/** Asks the hub for the small files of a model. @throws ModelError */
export async function readKnownModel(repository: Repository, asked: HubAddress): Promise<KnownModel> {
  const { commit, files: listed } = await filesOf(repository, asked.revision)
  const paths = listed.map(({ path }) => path)
  const patterns = asked.files === '' && !paths.some((path) => /\.safetensors$/i.test(path)) ? usualGguf(paths) : ''
  const chosen = new Set(chooseFiles(paths, asked.files || patterns, repository.wanted))
  const wanted = listed.filter(({ path }) => chosen.has(path))
  const files = await describeFiles(repository, commit, wanted)
  const told = listed.filter(
    ({ path, sizeBytes = 0 }) => TOLD_IN.some((each) => each.test(path)) && sizeBytes < MAX_TOLD_BYTES
  )
  const texts = await Promise.all(
    told.map(async ({ path }) => [path, await repository.text(repository.fileUrl(commit, path))] as const)
  )
  return { repository: asked.repository, commit, patterns, files, paths, texts: new Map(texts) }
}

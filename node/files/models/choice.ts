/** Chooses which files of a repository to download, since many have the same weights in several formats. */
import { someNames } from '../../core/text/some-names.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { ModelError, ModelErrorCode } from './errors.ts'

/** Documentation, media and Git files. */
const IGNORED_FILES = /(^|\/)\.git|\.(md|png|jpe?g|gif|svg|webp|mp4|pdf)$/i
/** Weight formats in order of preference. Only the first one present is downloaded. */
const WEIGHT_FORMATS: readonly RegExp[] = [
  /\.safetensors$/i,
  /\.gguf$/i,
  /\.(bin|pt|pth|ckpt)$/i,
  /\.(h5|msgpack|ot|onnx|onnx_data|tflite|mlmodel|mlpackage|nemo)$/i
]
/** The formats that PyTorch libraries accept in any subfolder of a model. */
const PYTORCH_FORMATS = [WEIGHT_FORMATS[0], WEIGHT_FORMATS[2]]
/** Patterns for the weights in Mistral's own format, plus the config and tokenizer files. */
const MISTRAL_PATTERNS = 'consolidated*,*.json,*.jinja,*.txt,tokenizer*'
/** The shard suffix, as in `model-Q4_K_M-00001-of-00003.gguf`. */
const SHARD_SUFFIX = /-\d{5}-of-\d{5}(?=\.gguf$)/i
/** The most common GGUF quantizations, in the order in which llama.cpp chooses them. */
const PREFERRED_QUANTS: readonly RegExp[] = [/Q4_K_M/i, /Q4_0/i, /Q8_0/i, /F16/i]
/** A multimodal projector, which a model needs for image input. It works with every quantization. */
const PROJECTOR_PATTERN = /mmproj[^/]*\.gguf$/i
const MAX_NAMES = 8

/**
 * The files that a program needs to load the model. With `patterns`, all files that match one of them: `*` matches any
 * text, as in the hub's own tools, and a trailing slash selects a whole folder.
 * @param modelName the model's name, for messages
 * @throws ModelError unknown if nothing matches, choice if there are several models in one repository
 */
export function chooseFiles(paths: readonly string[], patterns: string, modelName: string): string[] {
  if (patterns !== '') {
    const tests = commaList(patterns).map(patternTest)
    const found = paths.filter((path) => tests.some((test) => test(path)))
    if (found.length > 0) return found
    throw new ModelError(
      ModelErrorCode.unknown,
      `${modelName} matches none of its files, which are ${listNames(paths)}`
    )
  }
  const useful = paths.filter((path) => !IGNORED_FILES.test(path))
  const chosen = withoutDuplicateWeights(inBestFormat(useful))
  const models = new Set(chosen.filter((path) => /\.gguf$/i.test(path)).map((path) => path.replace(SHARD_SUFFIX, '')))
  if (models.size > 1)
    throw new ModelError(
      ModelErrorCode.choice,
      `${modelName} has ${models.size} models in GGUF files: choose one, like ${modelName}/*${quantOf([...models])}* (${listNames([...models])})`
    )
  return chosen
}

/** Drops the weights in all formats but the most preferred one present. */
function inBestFormat(paths: readonly string[]): string[] {
  const best = bestFormat(paths)
  // sentence-transformers and diffusers load each component from its own folder, which may only have a different
  // format.
  const formatByFolder = new Map<string, RegExp | undefined>()
  if (paths.some((path) => path === 'modules.json' || path === 'model_index.json'))
    for (const path of paths.filter((each) => /^[^/]+\/config\.json$/.test(each))) {
      const folder = path.slice(0, path.indexOf('/') + 1)
      const format = bestFormat(paths.filter((each) => each.startsWith(folder)))
      if (format !== undefined && PYTORCH_FORMATS.includes(format)) formatByFolder.set(folder, format)
    }
  return paths.filter((path) => {
    const format = formatByFolder.get(path.slice(0, path.indexOf('/') + 1)) ?? best
    return WEIGHT_FORMATS.every((each) => each === format || !each.test(path))
  })
}

function bestFormat(paths: readonly string[]): RegExp | undefined {
  return WEIGHT_FORMATS.find((format) => paths.some((path) => format.test(path)))
}

/**
 * Returns the file patterns for Mistral's own format if the command runs vLLM and the repository has that format. vLLM
 * prefers it, and supports some models only in it. Other programs load the standard format, so no program gets both.
 */
export function patternsFor(command: readonly string[], paths: readonly string[]): string {
  const commandLine = command.join(' ')
  const prefersMistral =
    /\bvllm/.test(commandLine) && !/--(config|load)[-_]format[= ](?!mistral|auto)/.test(commandLine)
  const hasMistralFormat =
    paths.includes('params.json') && paths.some((path) => /^consolidated[^/]*\.safetensors$/.test(path))
  return prefersMistral && hasMistralFormat ? MISTRAL_PATTERNS : ''
}

/** Drops duplicate weights in the authors' native format: `original/…` or `consolidated….safetensors`. */
function withoutDuplicateWeights(paths: string[]): string[] {
  const isCopy = (path: string): boolean => /^original\/|(^|\/)consolidated[^/]*\.safetensors$/.test(path)
  const isWeight = (path: string): boolean => WEIGHT_FORMATS.some((each) => each.test(path))
  const rest = paths.filter((path) => !isCopy(path))
  return rest.some(isWeight) ? rest : paths
}

function patternTest(pattern: string): (path: string) => boolean {
  const glob = pattern.endsWith('/') ? `${pattern}*` : pattern
  const parts = glob.split('*')
  return (path) => matches(path, parts)
}

/** Whether a path consists of these parts in order, with any text between them. It never backtracks, so it is fast. */
function matches(path: string, parts: readonly string[]): boolean {
  const [first = '', ...rest] = parts
  const last = rest.pop()
  if (last === undefined) return path === first
  if (!path.startsWith(first) || path.length < first.length + last.length || !path.endsWith(last)) return false
  let at = first.length
  for (const part of rest) {
    const found = path.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return at <= path.length - last.length
}

/**
 * Returns the patterns for the default quantization among several GGUF files, plus its multimodal projector. Empty if
 * there is nothing to choose, or if the repository has no common quantization.
 */
export function defaultGgufPatterns(paths: readonly string[]): string {
  const files = paths.filter((path) => /\.gguf$/i.test(path))
  const projectors = files.filter((path) => PROJECTOR_PATTERN.test(path))
  const models = [
    ...new Set(files.filter((path) => !PROJECTOR_PATTERN.test(path)).map((path) => path.replace(SHARD_SUFFIX, '')))
  ]
  if (models.length + projectors.length < 2) return ''
  const [model] =
    models.length === 1 ? models : PREFERRED_QUANTS.flatMap((quant) => models.filter((path) => quant.test(path)))
  if (model === undefined) return ''
  const projector = projectors.find((path) => /[-_.]F16/i.test(path)) ?? projectors[0]
  return [model.replace(/\.gguf$/i, '*'), ...(projector === undefined ? [] : [projector])].join(',')
}

/** A quantization name to suggest: Q4_K_M if present, otherwise that of the first file. */
function quantOf(paths: readonly string[]): string {
  return paths.some((path) => path.includes('Q4_K_M'))
    ? 'Q4_K_M'
    : (/[^/-]+(?=\.gguf$)/i.exec(paths[0] ?? '')?.[0] ?? '')
}

function listNames(paths: readonly string[]): string {
  return someNames(paths, MAX_NAMES)
}

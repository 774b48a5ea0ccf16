/** Chooses files of a repository, since many hold the same weights in several formats. */
import { someNames } from '../../core/text/some-names.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { ModelError, ModelErrorCode } from './errors.ts'

/** Files for people and for the hub itself. */
const UNUSED = /(^|\/)\.git|\.(md|png|jpe?g|gif|svg|webp|mp4|pdf)$/i
/** Formats of weights, the best first. Only files of the first one that is there are taken. */
const FORMATS: readonly RegExp[] = [
  /\.safetensors$/i,
  /\.gguf$/i,
  /\.(bin|pt|pth|ckpt)$/i,
  /\.(h5|msgpack|ot|onnx|onnx_data|tflite|mlmodel|mlpackage|nemo)$/i
]
/** Formats that PyTorch's libraries look for in each folder. */
const LOADED_ALIKE = [FORMATS[0], FORMATS[2]]
/** Weights in Mistral's own format, with everything that is no weight. */
const MISTRAL = 'consolidated*,*.json,*.jinja,*.txt,tokenizer*'
/** Such as the last part of `model-Q4_K_M-00001-of-00003.gguf`. */
const PART = /-\d{5}-of-\d{5}(?=\.gguf$)/i
/** The sizes that most people take of a model in GGUF files, as llama.cpp itself chooses them. */
const USUAL_SIZES: readonly RegExp[] = [/Q4_K_M/i, /Q4_0/i, /Q8_0/i, /F16/i]
/** A GGUF file with which a model sees images. It belongs to all sizes. */
const EYES = /mmproj[^/]*\.gguf$/i
const MAX_NAMES = 8

/**
 * The files that a program needs to load the model. With `patterns`, all files that match one of them; `*` stands for any
 * text, as in the hub's own tools, and a name with a slash at its end for a whole folder.
 * @param wanted how messages call the model
 * @throws ModelError unknown if nothing matches, choice if there are several models in one repository
 */
export function chooseFiles(paths: readonly string[], patterns: string, wanted: string): string[] {
  if (patterns !== '') {
    const tests = commaList(patterns).map(patternTest)
    const found = paths.filter((path) => tests.some((test) => test(path)))
    if (found.length > 0) return found
    throw new ModelError(ModelErrorCode.unknown, `${wanted} matches none of its files, which are ${named(paths)}`)
  }
  const useful = paths.filter((path) => !UNUSED.test(path))
  const chosen = withoutCopies(inBestFormat(useful))
  const models = new Set(chosen.filter((path) => /\.gguf$/i.test(path)).map((path) => path.replace(PART, '')))
  if (models.size > 1)
    throw new ModelError(
      ModelErrorCode.choice,
      `${wanted} has ${models.size} models in GGUF files: choose one, like ${wanted}/*${quantOf([...models])}* (${named([...models])})`
    )
  return chosen
}

/** Without weights in other formats than the best that is there. */
function inBestFormat(paths: readonly string[]): string[] {
  const best = bestFormat(paths)
  // sentence-transformers and diffusers load each part of a model from a folder of its own, where only another format may be.
  const parts = new Map<string, RegExp | undefined>()
  if (paths.some((path) => path === 'modules.json' || path === 'model_index.json'))
    for (const path of paths.filter((each) => /^[^/]+\/config\.json$/.test(each))) {
      const folder = path.slice(0, path.indexOf('/') + 1)
      const format = bestFormat(paths.filter((each) => each.startsWith(folder)))
      if (format !== undefined && LOADED_ALIKE.includes(format)) parts.set(folder, format)
    }
  return paths.filter((path) => {
    const format = parts.get(path.slice(0, path.indexOf('/') + 1)) ?? best
    return FORMATS.every((each) => each === format || !each.test(path))
  })
}

function bestFormat(paths: readonly string[]): RegExp | undefined {
  return FORMATS.find((format) => paths.some((path) => format.test(path)))
}

/**
 * The patterns for the files that vLLM loads, if a repository has Mistral's own format beside the usual one: vLLM prefers it,
 * and has some of these models only in it. Other programs load the usual one, so they do not get both.
 */
export function patternsFor(command: readonly string[], paths: readonly string[]): string {
  const words = command.join(' ')
  const isAsked = /\bvllm/.test(words) && !/--(config|load)[-_]format[= ](?!mistral|auto)/.test(words)
  const isThere = paths.includes('params.json') && paths.some((path) => /^consolidated[^/]*\.safetensors$/.test(path))
  return isAsked && isThere ? MISTRAL : ''
}

/** Some repositories have the weights a second time, as their authors use them: `original/…` or `consolidated….safetensors`. */
function withoutCopies(paths: string[]): string[] {
  const isCopy = (path: string): boolean => /^original\/|(^|\/)consolidated[^/]*\.safetensors$/.test(path)
  const isWeight = (path: string): boolean => FORMATS.some((each) => each.test(path))
  const rest = paths.filter((path) => !isCopy(path))
  return rest.some(isWeight) ? rest : paths
}

function patternTest(pattern: string): (path: string) => boolean {
  const whole = pattern.endsWith('/') ? `${pattern}*` : pattern
  const parts = whole.split('*')
  return (path) => matches(path, parts)
}

/** Whether a path consists of these parts in order, with any text between them. It never goes back, so it is quick. */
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
 * The patterns for one of several models in GGUF files, with what it needs to see images. Empty if there is no choice, or if
 * the repository has no usual size.
 */
export function usualGguf(paths: readonly string[]): string {
  const files = paths.filter((path) => /\.gguf$/i.test(path))
  const eyes = files.filter((path) => EYES.test(path))
  const models = [...new Set(files.filter((path) => !EYES.test(path)).map((path) => path.replace(PART, '')))]
  if (models.length + eyes.length < 2) return ''
  const [model] = models.length === 1 ? models : USUAL_SIZES.flatMap((size) => models.filter((path) => size.test(path)))
  if (model === undefined) return ''
  const seeing = eyes.find((path) => /[-_.]F16/i.test(path)) ?? eyes[0]
  return [model.replace(/\.gguf$/i, '*'), ...(seeing === undefined ? [] : [seeing])].join(',')
}

/** The word for the usual size, or that of the first file. */
function quantOf(paths: readonly string[]): string {
  return paths.some((path) => path.includes('Q4_K_M'))
    ? 'Q4_K_M'
    : (/[^/-]+(?=\.gguf$)/i.exec(paths[0] ?? '')?.[0] ?? '')
}

function named(paths: readonly string[]): string {
  return someNames(paths, MAX_NAMES)
}

/** Reads several files of `--requirements`, or one with paths, URLs or a private index. Providers get any other as it is. */
import { basename } from 'node:path'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { optionProblem } from '../packages/refused-lines.ts'
import { readRequirementsFile } from '../packages/requirements-file.ts'
import { logicalLines, parseRequirements, placeOf, sectionHead } from '../packages/requirements.ts'
import { isVendor, type ProjectFile } from './declared.ts'
import { withLogin } from './fetch/downloads.ts'
import { readPipLines } from './pip-lines.ts'

const ACCEPTED = /^(-e|--editable|-i|--index-url|--extra-index-url|-f|--find-links|--hash|-c)$/

/** Undefined for a single plain file, and for one whose errors the node reports. @param dir where relative paths start */
export async function readNamedFiles(
  paths: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv
): Promise<ProjectFile | undefined> {
  const isSingle = paths.length === 1
  const names = paths.map((path) => basename(path)).join(', ')
  const text = isSingle ? await readRequirementsFile(paths.join()).catch(() => '') : await joinedText(paths)
  const lines = logicalLines(text)
  if (isSingle && !lines.some((line) => /^[-.]|[@/]|\.(whl|zip|gz)$/.test(line.text))) return undefined
  const file = await readPipLines(text, dir, { extras: [], groups: [], uses: [] }).catch((cause: Error) => {
    throw new LayerError(LayerErrorCode.requirements, `${names}: ${cause.message}`, { cause })
  })
  // Providers whose owners allow it use an index without a login themselves.
  const isPrivate = file.indexUses?.some(
    ({ url, role }) => (role === 'links' && !isVendor(url)) || /\/\/[^/]*@/.test(withLogin(url, env))
  )
  if (isSingle && !isPrivate && file.packages.every(({ origin, folder }) => (origin ?? folder) === undefined))
    return undefined
  for (const line of lines) {
    const refused = line.text.match(/(?<!\S)(--[\w-]+|-\w)/g)?.find((option) => !ACCEPTED.test(option))
    if (refused !== undefined)
      throw new LayerError(LayerErrorCode.requirements, `${placeOf(line)}: '${refused}': ${optionProblem(refused)}`)
  }
  const missing = file.indexUses?.find(({ url, role }) => role === 'links' && !/:\/\/|\$/.test(url))
  if (missing !== undefined)
    throw new LayerError(LayerErrorCode.requirements, `${names}: --find-links ${missing.url} is not a directory`)
  // The version of Ray chooses the providers.
  const ray = file.packages.flatMap(({ name, line }) => (name === 'ray' ? parseRequirements(line) : []))
  return {
    ...file,
    isLocked: true,
    options: [...file.options, ...ray.map((each) => each.text)],
    packages: file.packages.map((each) => (each.isMention ? each : { ...each, isRequested: true }))
  }
}

/** As for pip, the options of one file apply to all of them. */
async function joinedText(paths: readonly string[]): Promise<string> {
  const texts = paths.map(async (path) => `${sectionHead(basename(path))}\n${await readRequirementsFile(path)}`)
  // The empty line ends a last line that a backslash continues.
  return (await Promise.all(texts)).join('\n\n')
}

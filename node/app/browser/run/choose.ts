/** Selects the files to upload from a directory, with the same rules as `swarm run`. */
import { legacyHookDecode } from '@exodus/bytes/encoding-browser.js'
import { credentialNames, isCredential, scannedText } from '../../../files/archive/credentials.ts'
import { VENV_MARKER_FILE, IGNORE_FILES, IgnoreRules } from '../../../files/archive/ignore-rules.ts'

/** A file and its path, relative to the directory that the user dropped or picked. */
export interface DroppedFile {
  path: string
  file: File
}

/**
 * The files to upload. `leftOut` counts the excluded files, and `credentials` names those excluded as possible secrets.
 */
export interface UploadSelection {
  files: DroppedFile[]
  leftOut: number
  credentials: string[]
}

export async function chooseFiles(all: readonly DroppedFile[]): Promise<UploadSelection> {
  const ignoreFileTexts = new Map<string, string>()
  for (const { path, file } of all)
    if (IGNORE_FILES.includes(nameOf(path))) ignoreFileTexts.set(path, await readPatterns({ path, file }))
  const virtualenvDirs = new Set(
    all.filter(({ path }) => nameOf(path) === VENV_MARKER_FILE).map(({ path }) => folderOf(path))
  )
  const rulesByDir = new Map<string, IgnoreRules | undefined>()
  /** Returns the ignore rules for a directory, or undefined if the directory itself is excluded. */
  const rulesOf = (folder: string): IgnoreRules | undefined => {
    if (rulesByDir.has(folder)) return rulesByDir.get(folder)
    const ignoreTexts = IGNORE_FILES.map(
      (name) => ignoreFileTexts.get(folder === '' ? name : `${folder}/${name}`) ?? ''
    )
    const parentRules = folder === '' ? undefined : rulesOf(folderOf(folder))
    const isExcluded =
      folder !== '' &&
      (parentRules === undefined || virtualenvDirs.has(folder) || parentRules.ignores(nameOf(folder), true))
    const combined = isExcluded
      ? undefined
      : IgnoreRules.of(ignoreTexts, parentRules && { rules: parentRules, name: nameOf(folder) })
    rulesByDir.set(folder, combined)
    return combined
  }
  const files: DroppedFile[] = []
  const credentials: string[] = []
  for (const { path, file } of all) {
    const local = rulesOf(folderOf(path))
    if (local === undefined || local.ignores(nameOf(path), false)) continue
    const read = async (maxBytes: number): Promise<string> =>
      file.size > maxBytes ? '' : scannedText(await bytesOf(file))
    // The picked directory may itself be `.aws`, and only `webkitRelativePath` includes its name.
    const isSecret = await isCredential(file.webkitRelativePath || path, read)
    if (isSecret && !local.namesCredential(nameOf(path))) credentials.push(path)
    else files.push({ path, file })
  }
  return { files, leftOut: all.length - files.length, credentials: credentialNames(credentials) }
}

/** @throws Error for NUL, since such patterns match nothing, and the ignored files would be uploaded */
async function readPatterns({ path, file }: DroppedFile): Promise<string> {
  const text = legacyHookDecode(await bytesOf(file))
  if (text.includes('\0')) throw new Error(`${path} is not UTF-8 text; save it as UTF-8`)
  return text
}

async function bytesOf(file: File): Promise<Uint8Array> {
  return new Uint8Array(await file.arrayBuffer())
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function folderOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

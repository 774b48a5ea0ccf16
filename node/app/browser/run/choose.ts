/** Selects the files to upload from a directory, with the same rules as `swarm run`. */
import { legacyHookDecode } from '@exodus/bytes/encoding-browser.js'
import { credentialNames, isCredential, scannedText } from '../../../files/archive/credentials.ts'
import { VENV_MARKER_FILE, IGNORE_FILES, IgnoreRules } from '../../../files/archive/ignore-rules.ts'

/** A file and its path, relative to the directory that the user dropped or picked. */
export interface DroppedFile {
  path: string
  file: File
}

export interface Listing {
  files: DroppedFile[]
  /** Browsers list directories only after a drop. Otherwise, only those with files are known. */
  folders?: string[]
}

export interface UploadSelection {
  files: DroppedFile[]
  /** The directories from which nothing else is uploaded. */
  emptyFolders: string[]
  /** The ignored files and directories. */
  ignored: string[]
  /** The files that are excluded as possible secrets. */
  credentials: string[]
}

export async function chooseFiles({ files: all, folders = [] }: Listing): Promise<UploadSelection> {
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
  const ignored: string[] = []
  for (const { path, file } of all) {
    const local = rulesOf(folderOf(path))
    if (local === undefined) continue
    if (local.ignores(nameOf(path), false)) {
      ignored.push(path)
      continue
    }
    const read = async (maxBytes: number): Promise<string> =>
      file.size > maxBytes ? '' : scannedText(await bytesOf({ path, file }))
    // The picked directory may itself be `.aws`, and only `webkitRelativePath` includes its name.
    const isSecret = await isCredential(file.webkitRelativePath || path, read)
    if (isSecret && !local.namesCredential(nameOf(path))) credentials.push(path)
    else files.push({ path, file })
  }
  for (const folder of folders) rulesOf(folder)
  const reached = [...rulesByDir.keys()].filter((folder) => folder !== '' && rulesOf(folderOf(folder)) !== undefined)
  const { kept = [], excluded = [] } = Object.groupBy(reached, (folder) => (rulesOf(folder) ? 'kept' : 'excluded'))
  const parents = new Set([...kept, ...files.map(({ path }) => path)].map(folderOf))
  return {
    files,
    emptyFolders: kept.filter((folder) => !parents.has(folder)),
    ignored: [...excluded.map((folder) => `${folder}/`), ...ignored],
    credentials: credentialNames(credentials)
  }
}

/** @throws Error for NUL, since such patterns match nothing, and the ignored files would be uploaded */
async function readPatterns({ path, file }: DroppedFile): Promise<string> {
  const text = legacyHookDecode(await bytesOf({ path, file }))
  if (text.includes('\0')) throw new Error(`${path} is not UTF-8 text; save it as UTF-8`)
  return text
}

/** @throws Error if the file has changed, after which a browser refuses to read it */
export async function bytesOf({ path, file }: DroppedFile, maxBytes = Infinity): Promise<Uint8Array> {
  try {
    return new Uint8Array(await (file.size > maxBytes ? file.slice(0, maxBytes) : file).arrayBuffer())
  } catch (cause) {
    throw new Error(`${path} has changed since you chose it, or cannot be read; choose your files again`, { cause })
  }
}

/** Browsers hide permissions, so this accepts what Linux can execute, and the program that the command names. */
export async function isExecutable(dropped: DroppedFile, program: string): Promise<boolean> {
  const start = String.fromCodePoint(...(await bytesOf(dropped, 4)))
  return start.startsWith('#!') || start === '\x7FELF' || dropped.path === program.replace(/^\.\//, '')
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function folderOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

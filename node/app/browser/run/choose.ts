/** Chooses what is sent of a folder: what `swarm run` sends too. */
import { credentialNames, isCredential } from '../../../files/archive/credentials.ts'
import { ENVIRONMENT_FILE, IGNORE_FILES, IgnoreRules } from '../../../files/archive/ignore-rules.ts'

/** A file, and its path in the folder that was dropped or chosen. */
export interface Dropped {
  path: string
  file: File
}

/** The files that are sent. `leftOut` counts the others, and `credentials` names those of them that may contain secrets. */
export interface Chosen {
  files: Dropped[]
  leftOut: number
  credentials: string[]
}

export async function chooseFiles(all: readonly Dropped[]): Promise<Chosen> {
  const texts = new Map<string, string>()
  for (const { path, file } of all) if (IGNORE_FILES.includes(nameOf(path))) texts.set(path, await textOf(file))
  const environments = new Set(
    all.filter(({ path }) => nameOf(path) === ENVIRONMENT_FILE).map(({ path }) => folderOf(path))
  )
  const rules = new Map<string, IgnoreRules | undefined>()
  /** Undefined if the folder itself is left out. */
  const rulesOf = (folder: string): IgnoreRules | undefined => {
    if (rules.has(folder)) return rules.get(folder)
    const own = IGNORE_FILES.map((name) => texts.get(folder === '' ? name : `${folder}/${name}`) ?? '')
    const above = folder === '' ? undefined : rulesOf(folderOf(folder))
    const isOut =
      folder !== '' && (above === undefined || environments.has(folder) || above.ignores(nameOf(folder), true))
    const made = isOut ? undefined : IgnoreRules.of(own, above && { rules: above, name: nameOf(folder) })
    rules.set(folder, made)
    return made
  }
  const files: Dropped[] = []
  const credentials: string[] = []
  for (const { path, file } of all) {
    const own = rulesOf(folderOf(path))
    if (own === undefined || own.ignores(nameOf(path), false)) continue
    const read = async (maxBytes: number): Promise<string> => (file.size > maxBytes ? '' : await file.text())
    // A chosen folder may itself be `.aws`, which only this path shows.
    const isSecret = await isCredential(file.webkitRelativePath || path, read)
    if (isSecret && !own.namesCredential(nameOf(path))) credentials.push(path)
    else files.push({ path, file })
  }
  return { files, leftOut: all.length - files.length, credentials: credentialNames(credentials) }
}

/** PowerShell saves UTF-16, which `File.text` does not read. */
async function textOf(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer())
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8'
  return new TextDecoder(encoding).decode(bytes)
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function folderOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

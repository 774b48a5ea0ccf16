/** Downloads files from a job, for `swarm job copy`. */
import { mkdtemp, rm, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { ArchiveScan, entryOf } from '../../../files/archive/inspect.ts'
import { readEntries, type TarEntry } from '../../../files/archive/read-tar.ts'
import { EntryWriter } from '../../../files/archive/write-entries.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ResumableDownload, type StartSending } from './incoming.ts'
import { moveInto } from './move.ts'
import { resolveLinkWithin } from '../../../files/tree/links.ts'
import { shownName } from '../../../files/archive/byte-names.ts'

/** The name of the top-level entry in the tar stream. */
export const ROOT_ENTRY = 'copy'

/** The summary of a copy. */
export interface CopyResult {
  files: number
  bytes: number
  /** One message for each entry that was skipped or renamed. */
  notes: string[]
}

export interface DownloadOptions {
  /** The local destination. If it is an existing directory, the copy is created inside it as `name`. */
  local: string
  name: string
  /** Called with the bytes received so far and the total. */
  onProgress: (bytes: number, total: number) => void
}

/** The destination is untouched until everything has arrived. */
export async function download(start: StartSending, options: DownloadOptions): Promise<CopyResult> {
  const { local, name, onProgress } = options
  const isFolder = (await stat(local).catch(() => undefined))?.isDirectory() === true
  const target = resolve(local)
  const [parent, targetName] = isFolder ? [target, name] : [dirname(target), basename(target)]
  const incoming = await ResumableDownload.open(start)
  const stagingDir = await mkdtemp(join(parent, '.swarm-copy-')).catch((cause: unknown) => {
    throw new CliError(ExitCode.usage, 'ERR_USAGE', `cannot write to ${parent}: ${(cause as Error).message}`)
  })
  try {
    const scan = new ArchiveScan(Number.MAX_SAFE_INTEGER, 'leaveOut')
    const writer = new EntryWriter(stagingDir, true, true)
    const links = new Map<string, TarEntry>()
    const times = new Map<string, number>()
    let position = 0
    const chunksWithProgress = async function* (): AsyncGenerator<Buffer> {
      let bytes = 0
      for await (const chunk of incoming.bytes()) {
        onProgress((bytes += chunk.length), incoming.total)
        yield chunk
      }
    }
    await readEntries(chunksWithProgress(), Number.MAX_SAFE_INTEGER, async (entry) => {
      if (position === 0 && entryOf(entry)?.type !== 'folder' && !isFolder && local.endsWith('/'))
        throw new CliError(
          ExitCode.usage,
          'ERR_COPY',
          `${local} is not a directory`,
          'create it first; nothing was changed'
        )
      const { path = ROOT_ENTRY, type } = entryOf(entry) ?? {}
      // Reject entries outside the root. Also reject a root that is a symlink: the sender follows symlinks in the
      // requested path, so it never sends one.
      if (path === ROOT_ENTRY ? type === 'link' : !path.startsWith(`${ROOT_ENTRY}/`))
        throw new CliError(
          ExitCode.badResult,
          'ERR_COPY',
          'the provider sent something else than was asked for',
          'nothing was changed'
        )
      scan.add(entry)
      if (!scan.contents.positions.has(position++)) return
      if (entry.mtime !== undefined) times.set(path, entry.mtime)
      if (type === 'link') links.set(path.slice(ROOT_ENTRY.length + 1), entry)
      else await writer.add(entry)
    })
    const targets = new Map([...links].map(([path, link]) => [path, link.target]))
    const skipped: string[] = []
    for (const [path, link] of links)
      if ((await resolveLinkWithin(join(parent, targetName), path, targets)) !== undefined) await writer.add(link)
      else
        skipped.push(
          `"${shownName(path)}": it points outside the copied directory, or in a loop, to ${shownName(link.target)}`
        )
    // Last, because adding an entry changes the time of its directory.
    for (const [path, time] of times) await writer.setTime(path, time)
    await moveInto(join(stagingDir, ROOT_ENTRY), parent, targetName)
    const { entries, unpackedBytes, leftOut } = scan.contents
    const files = entries.filter(({ type }) => type !== 'folder').length - skipped.length
    const leftOutNotes = [...leftOut, ...writer.leftOut].map((note) => note.replace(`"${ROOT_ENTRY}/`, '"'))
    const notes = [
      ...incoming.notes,
      ...[...leftOutNotes, ...skipped].map((note) => `skipped ${note}`),
      ...writer.renamed
    ]
    return { files, bytes: unpackedBytes, notes }
  } finally {
    await rm(stagingDir, { recursive: true, force: true })
  }
}

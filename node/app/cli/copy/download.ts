/** Takes files that a job sends. */
import { mkdtemp, rm, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { ArchiveScan, entryOf } from '../../../files/archive/inspect.ts'
import { readEntries, type TarEntry } from '../../../files/archive/read-tar.ts'
import { EntryWriter } from '../../../files/archive/write-entries.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { Incoming, type StartSending } from './incoming.ts'
import { moveInto } from './move.ts'
import { endOfLink } from './links.ts'
import { shownName } from '../../../files/archive/byte-names.ts'

/** The name of the copied file or folder in the stream. */
export const ROOT = 'copy'

/** What was copied. */
export interface Copied {
  files: number
  bytes: number
  /** A sentence for each entry that is missing or has another name here. */
  notes: string[]
}

export interface DownloadOptions {
  /** Where it goes. A folder that exists gets `name`. */
  local: string
  name: string
  /** Called with the number of bytes so far, and of all. */
  onProgress: (bytes: number, total: number) => void
}

/** The target is untouched until everything has arrived. */
export async function download(start: StartSending, options: DownloadOptions): Promise<Copied> {
  const { local, name, onProgress } = options
  const isFolder = (await stat(local).catch(() => undefined))?.isDirectory() === true
  const target = resolve(local)
  const [parent, as] = isFolder ? [target, name] : [dirname(target), basename(target)]
  const incoming = await Incoming.open(start)
  const folder = await mkdtemp(join(parent, '.swarm-copy-')).catch((cause: unknown) => {
    throw new CliError(ExitCode.usage, 'ERR_USAGE', `cannot write to ${parent}: ${(cause as Error).message}`)
  })
  try {
    const scan = new ArchiveScan(Number.MAX_SAFE_INTEGER, 'leaveOut')
    const writer = new EntryWriter(folder, true, true)
    const links = new Map<string, TarEntry>()
    let position = 0
    const measured = async function* (): AsyncGenerator<Buffer> {
      let bytes = 0
      for await (const piece of incoming.bytes()) {
        onProgress((bytes += piece.length), incoming.total)
        yield piece
      }
    }
    await readEntries(measured(), Number.MAX_SAFE_INTEGER, async (entry) => {
      if (position === 0 && entryOf(entry)?.type !== 'folder' && !isFolder && local.endsWith('/'))
        throw new CliError(
          ExitCode.usage,
          'ERR_COPY',
          `${local} is not a directory`,
          'create it first; nothing was changed'
        )
      const { path = ROOT, type } = entryOf(entry) ?? {}
      // The sender resolves the path that was asked for.
      if (path === ROOT ? type === 'link' : !path.startsWith(`${ROOT}/`))
        throw new CliError(
          ExitCode.badResult,
          'ERR_COPY',
          'the provider sent something else than was asked for',
          'nothing was changed'
        )
      scan.add(entry)
      if (!scan.contents.positions.has(position++)) return
      if (type === 'link') links.set(path.slice(ROOT.length + 1), entry)
      else await writer.add(entry)
    })
    const targets = new Map([...links].map(([path, link]) => [path, link.target]))
    const skipped: string[] = []
    for (const [path, link] of links)
      if ((await endOfLink(join(parent, as), path, targets)) !== undefined) await writer.add(link)
      else
        skipped.push(
          `"${shownName(path)}": it points outside the copied directory, or in a loop, to ${shownName(link.target)}`
        )
    await moveInto(folder, ROOT, parent, as)
    const { entries, unpackedBytes, leftOut } = scan.contents
    const files = entries.filter(({ type }) => type !== 'folder').length - skipped.length
    const named = [...leftOut, ...writer.leftOut].map((note) => note.replace(`"${ROOT}/`, '"'))
    const notes = [...incoming.notes, ...[...named, ...skipped].map((note) => `skipped ${note}`), ...writer.renamed]
    return { files, bytes: unpackedBytes, notes }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

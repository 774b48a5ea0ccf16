/** Lists and reads a job's result files for AI agents. `isCut` marks a truncated file list. */
import { responseJson, type ApiClient, responseBytes as bodyOf } from '../http/client.ts'
import { bytes } from '../format/units.ts'
import { nameText, quoted } from './program-output.ts'

const PAGE_BYTES = 16 * 1024

export async function fileListText(client: ApiClient, job: string): Promise<string> {
  const { folders } = await responseJson(client.jobs[':job'].files.$get({ param: { job } }))
  if (folders.length > 0 && folders.every(({ folder }) => folder === '')) return notDownloadedText(job, folders)
  const lists = folders.flatMap(({ name, folder, files, isCut, reason }) => [
    `from ${nameText(name)}${folder === '' ? '' : `, in ${folder}`}:`,
    ...quoted('note', reason === '' ? [] : [reason]),
    ...quoted(
      'files',
      files.map(({ path, sizeBytes }) => `${path} (${bytes(sizeBytes)})`)
    ),
    ...(isCut ? [`only the first ${files.length} files are listed; the others are in that directory too`] : [])
  ])
  return [...lists, 'next: read them there, or name one as file'].join('\n')
}

function notDownloadedText(job: string, folders: ReadonlyArray<{ reason: string }>): string {
  const reasons = new Set(folders.map(({ reason }) => reason || 'stored on its provider'))
  return [`the result of ${job} is not on this machine`, ...quoted('reason', [...reasons])].join('\n')
}

/** Returns one page of a text file. @param offset in bytes */
export async function fileText(client: ApiClient, job: string, path: string, offset: number): Promise<string> {
  const { folders } = await responseJson(client.jobs[':job'].files.$get({ param: { job } }))
  if (folders.length > 0 && folders.every(({ folder }) => folder === '')) return notDownloadedText(job, folders)
  const [source, ...others] = folders.filter(({ files }) => files.some((file) => file.path === path))
  if (source === undefined) {
    const unlisted = folders.flatMap(({ isCut, folder }) => (isCut ? folder : []))
    return unlisted.length === 0
      ? `${job} has no such file; next: call files without a name`
      : `it is not among the listed files; next: look for it in ${unlisted.join(' and ')}`
  }
  const duplicatesText = others.map(({ name, folder }) => `${nameText(name)}'s in ${folder}`).join(', ')
  const totalBytes = source.files.find((file) => file.path === path)?.sizeBytes ?? 0
  if (offset > 0 && offset >= totalBytes)
    return `the file has only ${totalBytes} bytes; next: call files with a smaller offset`
  const query = { peer: source.peer, path, limit: String(offset + PAGE_BYTES) }
  const chunks: Uint8Array[] = []
  let receivedBytes = 0
  for await (const chunk of bodyOf(client.jobs[':job'].file.$get({ param: { job }, query }))) {
    if (receivedBytes + chunk.length > offset) chunks.push(chunk.subarray(Math.max(0, offset - receivedBytes)))
    receivedBytes += chunk.length
  }
  const page = Buffer.concat(chunks)
  if (page.includes(0)) return `it is not a text file; next: read it in ${source.folder}`
  const content = receivedBytes < totalBytes ? page.subarray(0, endOfPage(page)) : page
  const end = offset + content.length
  return [
    ...(duplicatesText === ''
      ? []
      : [`this file is from ${nameText(source.name)}; others have the same name: ${duplicatesText}`]),
    ...quoted('content of the file', content.toString().trimEnd().split('\n'), Infinity),
    ...(end < totalBytes
      ? [
          `this ends at byte ${end} of ${totalBytes}; next: call files with offset ${end}, or read it in ${source.folder}`
        ]
      : [])
  ].join('\n')
}

/** Ends a page after its last complete line, or else before its last UTF-8 character, which may be incomplete. */
function endOfPage(page: Buffer): number {
  const lineEnd = page.lastIndexOf('\n') + 1
  const lastCharacter = page.findLastIndex((byte) => (byte & 0xc0) !== 0x80)
  return lineEnd > 0 ? lineEnd : lastCharacter > 0 ? lastCharacter : page.length
}

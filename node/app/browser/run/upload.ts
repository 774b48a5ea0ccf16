/** Reads dropped files and directories, and uploads them to the node. */
import pMap from 'p-map'
import type { EntryType } from '../../../files/uploads.ts'
import { apiFetch, apiRequest } from '../api.tsx'
import { bytesOf, type DroppedFile, isExecutable, type Listing } from './choose.ts'

const UPLOAD_CONCURRENCY = 4

/** Lists the dropped files as they are now, recursing into directories. */
export async function listDropped(entries: readonly FileSystemEntry[]): Promise<Listing> {
  const files: DroppedFile[] = []
  const folders: string[] = []
  const walk = async (children: readonly FileSystemEntry[], prefix: string): Promise<void> => {
    for (const entry of children) {
      const path = `${prefix}${entry.name}`
      if (entry.isFile) {
        const file = await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))
        files.push({ path, file })
        // Skip `.git`, which can have more files than the program.
      } else if (entry.name !== '.git') {
        folders.push(path)
        await walk(await childrenOf(entry as FileSystemDirectoryEntry), `${path}/`)
      }
    }
  }
  const [first] = entries
  // If a single directory was dropped, upload its contents.
  const isOneFolder = entries.length === 1 && first?.isDirectory === true
  await walk(isOneFolder ? await childrenOf(first as FileSystemDirectoryEntry) : entries, '')
  return { files, folders }
}

async function childrenOf(folder: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = folder.createReader()
  const children: FileSystemEntry[] = []
  for (;;) {
    // Browsers return at most 100 entries per call.
    const batch = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))
    if (batch.length === 0) return children
    children.push(...batch)
  }
}

interface UploadOptions {
  emptyFolders?: readonly string[]
  /** The first word of the command. */
  program?: string | undefined
  /** Called with the number of files uploaded so far. */
  onSent?: (count: number) => void
}

/** Uploads the files and returns the upload's ID. */
export async function upload(
  files: readonly DroppedFile[],
  { emptyFolders = [], program = '', onSent }: UploadOptions = {}
): Promise<string> {
  const { upload } = await apiRequest<{ upload: string }>('POST', 'uploads')
  const put = async (path: string, type: EntryType, body: File | null): Promise<unknown> =>
    await apiFetch(`v1/uploads/${upload}/file?${new URLSearchParams({ path, type })}`, { method: 'PUT', body })
  let sent = 0
  const send = async (dropped: DroppedFile): Promise<void> => {
    const type = (await isExecutable(dropped, program)) ? 'executable' : 'file'
    await put(dropped.path, type, dropped.file).catch(async (error: unknown) => {
      // If the file changes meanwhile, the request fails as if the node were down.
      await bytesOf(dropped, 1)
      throw error
    })
    onSent?.(++sent)
  }
  await pMap(files, send, { concurrency: UPLOAD_CONCURRENCY })
  await pMap(emptyFolders, async (path) => await put(path, 'directory', null), { concurrency: UPLOAD_CONCURRENCY })
  return upload
}

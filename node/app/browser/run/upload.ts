/** Reads dropped files and directories, and uploads them to the node. */
import pMap from 'p-map'
import { apiFetch, apiRequest } from '../api.tsx'
import type { DroppedFile } from './choose.ts'

const UPLOAD_CONCURRENCY = 4

/** Lists the dropped files, recursing into directories. */
export async function droppedFiles(items: DataTransferItemList): Promise<DroppedFile[]> {
  const entries = [...items].flatMap((item) => item.webkitGetAsEntry() ?? [])
  const [first] = entries
  // If a single directory was dropped, upload its contents.
  const rootEntries =
    entries.length === 1 && first?.isDirectory === true ? await childrenOf(first as FileSystemDirectoryEntry) : entries
  return await walk(rootEntries, '')
}

async function walk(entries: readonly FileSystemEntry[], path: string): Promise<DroppedFile[]> {
  const files: DroppedFile[] = []
  for (const entry of entries) {
    const entryPath = `${path}${entry.name}`
    // Skip `.git`, which can have more files than the program.
    if (entry.isDirectory && entry.name !== '.git')
      files.push(...(await walk(await childrenOf(entry as FileSystemDirectoryEntry), `${entryPath}/`)))
    if (entry.isFile)
      files.push({
        path: entryPath,
        file: await new Promise((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))
      })
  }
  return files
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

/**
 * Uploads the files and returns the upload's ID.
 * @param onSent called with the number of files uploaded so far
 */
export async function upload(files: readonly DroppedFile[], onSent: (count: number) => void): Promise<string> {
  const { upload } = await apiRequest<{ upload: string }>('POST', 'uploads')
  let sent = 0
  const send = async ({ path, file }: DroppedFile): Promise<void> => {
    const query = new URLSearchParams({ path }).toString()
    await apiFetch(`v1/uploads/${upload}/file?${query}`, { method: 'PUT', body: file })
    onSent(++sent)
  }
  await pMap(files, send, { concurrency: UPLOAD_CONCURRENCY })
  return upload
}

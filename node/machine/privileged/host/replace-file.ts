/**
 * Replaces a note about the state of the kernel or a driver. A crash leaves the old or the new one. It is not synced, because a
 * power cut ends that state too. All other files use `core/disk/replace-file.ts`.
 */
import { rename, writeFile } from 'node:fs/promises'

/** Calls for one file have to come one after the other. */
export async function replaceFile(file: string, text: string): Promise<void> {
  await writeFile(`${file}.new`, text, { mode: 0o600 })
  await rename(`${file}.new`, file)
}

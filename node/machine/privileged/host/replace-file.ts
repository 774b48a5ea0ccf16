/** Replaces a small file that only its owner can read. A crash leaves the old or the new one. */
import { rename, writeFile } from 'node:fs/promises'

/** Calls for one file have to come one after the other. */
export async function replaceFile(file: string, text: string): Promise<void> {
  await writeFile(`${file}.new`, text, { mode: 0o600 })
  await rename(`${file}.new`, file)
}

/**
 * Atomically replaces a file that records kernel or driver state. It is not fsynced, because a power cut resets that
 * state too. All other files use `core/disk/replace-file.ts`.
 */
import { rename, writeFile } from 'node:fs/promises'

/** Calls for the same file must not overlap. */
export async function replaceFile(file: string, text: string): Promise<void> {
  await writeFile(`${file}.new`, text, { mode: 0o600 })
  await rename(`${file}.new`, file)
}

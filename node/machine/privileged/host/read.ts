/** Reads files and folders of `/proc`, `/sys` and others that may be missing at any moment. */
import { readdirSync, readFileSync } from 'node:fs'

/** The text of a file. Empty if there is none. */
export function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

/** The names in a folder. None if it does not exist. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

/** Reads files and folders that can disappear at any moment, such as those in `/proc` and `/sys`. */
import { accessSync, constants, readdirSync, readFileSync } from 'node:fs'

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

/** False if the path does not exist. */
export function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK)
    return true
  } catch {
    return false
  }
}

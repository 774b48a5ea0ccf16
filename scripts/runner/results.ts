/**
 * Stores the last result of each test file, so that a run can resume after an interruption or rerun only the failures.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import type { FileResult } from './tally.ts'

export interface SavedResult extends FileResult {
  /** The code that the file ran on. */
  commit: string
}

export class SavedResults {
  readonly #dir: string

  constructor(dir: string = join(ROOT, 'node_modules', '.cache', 'test-results')) {
    this.#dir = dir
    mkdirSync(dir, { recursive: true })
  }

  get(file: string): SavedResult | undefined {
    const path = this.#pathOf(file)
    if (!existsSync(path)) return undefined
    return JSON.parse(readFileSync(path, 'utf8')) as SavedResult
  }

  save(result: SavedResult): void {
    const path = this.#pathOf(result.file)
    writeFileSync(`${path}.${process.pid}`, JSON.stringify(result))
    renameSync(`${path}.${process.pid}`, path)
  }

  forget(files: string[]): void {
    for (const file of files) rmSync(this.#pathOf(file), { force: true })
  }

  #pathOf(file: string): string {
    return join(this.#dir, `${encodeURIComponent(file)}.json`)
  }
}

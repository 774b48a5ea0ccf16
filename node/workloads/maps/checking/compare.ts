/** Compares two results of one piece: byte for byte, with a numeric tolerance, or with a user-supplied program. */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import type { PieceFiles } from '../results/collector.ts'
import type { Comparison } from '../setup.ts'

const NUMBER = /[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?/gi
const COMPARE_TIMEOUT_MS = 60_000

export async function areSame(one: PieceFiles, other: PieceFiles, comparison: Comparison): Promise<boolean> {
  if (one.size !== other.size) return false
  for (const [name, file] of one) {
    const second = other.get(name)
    if (second === undefined || !(await isSameFile(file, second, comparison))) return false
  }
  return true
}

async function isSameFile(one: string, other: string, { tolerance, program }: Comparison): Promise<boolean> {
  if (program !== undefined) {
    const [command = '', ...args] = program
    const options = { timeout: COMPARE_TIMEOUT_MS }
    return await promisify(execFile)(command, [...args, one, other], options).then(
      () => true,
      () => false
    )
  }
  if ((await digestOfFile(one)) === (await digestOfFile(other))) return true
  return tolerance !== undefined && isClose(await readFile(one, 'utf8'), await readFile(other, 'utf8'), tolerance)
}

/** Whether two texts differ only in their numbers, and those are within the relative tolerance. */
export function isClose(one: string, other: string, tolerance: number): boolean {
  if (one.replaceAll(NUMBER, '0') !== other.replaceAll(NUMBER, '0')) return false
  const others = other.match(NUMBER) ?? []
  return (one.match(NUMBER) ?? []).every((text, index) => {
    const a = Number(text)
    const b = Number(others[index])
    return Math.abs(a - b) <= tolerance * Math.max(Math.abs(a), Math.abs(b))
  })
}

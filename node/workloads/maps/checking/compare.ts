/** Compares two results of one piece: byte for byte, with a numeric tolerance, or with a user-supplied program. */
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import type { PieceFiles } from '../results/collector.ts'
import type { Comparison } from '../setup.ts'

const NUMBER = /[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?/gi
const COMPARE_TIMEOUT_MS = 60_000

export async function areSame(left: PieceFiles, right: PieceFiles, comparison: Comparison): Promise<boolean> {
  if (left.size !== right.size) return false
  for (const [name, file] of left) {
    const rightFile = right.get(name)
    if (rightFile === undefined || !(await isSameFile(file, rightFile, comparison))) return false
  }
  return true
}

async function isSameFile(left: string, right: string, { tolerance, program }: Comparison): Promise<boolean> {
  if (program !== undefined) {
    const [command = '', ...args] = program
    const options = { timeout: COMPARE_TIMEOUT_MS }
    return await promisify(execFile)(command, [...args, left, right], options).then(
      () => true,
      () => false
    )
  }
  if ((await digestOfFile(left)) === (await digestOfFile(right))) return true
  return tolerance !== undefined && isClose(await readFile(left, 'utf8'), await readFile(right, 'utf8'), tolerance)
}

/** Whether two texts differ only in their numbers, and those are within the relative tolerance. */
export function isClose(left: string, right: string, tolerance: number): boolean {
  if (left.replaceAll(NUMBER, '0') !== right.replaceAll(NUMBER, '0')) return false
  const rightNumbers = right.match(NUMBER) ?? []
  return (left.match(NUMBER) ?? []).every((text, index) => {
    const a = Number(text)
    const b = Number(rightNumbers[index])
    return Math.abs(a - b) <= tolerance * Math.max(Math.abs(a), Math.abs(b))
  })
}

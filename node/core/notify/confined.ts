/**
 * Rejects notification targets that a confined node cannot reach: it has no desktop session, and sees few programs.
 * This fails on submission, rather than when the job ends.
 */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { SwarmError } from '../../../protocol/errors.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'
import { parseTarget } from './target.ts'

/** @throws SwarmError ERR_CONFIG */
export function refuseHiddenTargets(targets: readonly string[] = []): void {
  if (!isConfined()) return
  for (const text of targets) {
    const problem = problemOf(text)
    if (problem !== undefined)
      throw new SwarmError(
        'NotifyError',
        'ERR_CONFIG',
        `notify: ${problem}; use a webhook, or a program in /usr/local/bin`
      )
  }
}

function problemOf(text: string): string | undefined {
  const target = parseTarget(text)
  if (target?.type === 'desktop') return 'a confined node cannot reach the desktop'
  if (target?.type !== 'command') return undefined
  const [program = ''] = target.words
  const isVisible = (process.env['PATH'] ?? '').split(':').some((folder) => existsSync(resolve(folder, program)))
  return isVisible ? undefined : `a confined node cannot see ${program}`
}

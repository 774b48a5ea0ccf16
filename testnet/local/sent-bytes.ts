import { execFileSync } from 'node:child_process'
import type { NodePlan } from './plan.ts'

/** All bytes that have left a node's network namespace, as the kernel counts them. */
export function sentBytes({ namespace }: NodePlan): number {
  const text = execFileSync('ip', ['-n', namespace, '-s', '-j', 'link', 'show', 'eth0'], { encoding: 'utf8' })
  return (JSON.parse(text) as [{ stats64: { tx: { bytes: number } } }])[0].stats64.tx.bytes
}

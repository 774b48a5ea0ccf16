import type { SpawnOptions } from 'node:child_process'

export class SetupError extends Error {
  readonly code: 'ERR_SETUP'
}
export function say(line: string): void
export function step<T>(name: string, work: () => Promise<T>): Promise<T>
export function quietly(command: string, args: readonly string[], options?: SpawnOptions): Promise<void>
export const USE_WSL: string

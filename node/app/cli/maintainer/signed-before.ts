/**
 * Remembers beside a maintainer's key what it has signed. Nodes keep the first valid file of a version that they see, so two of one
 * version would split a network.
 */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { SignedFile } from '../../../../protocol/network/file.ts'
import { replaceFileSync } from '../../../core/disk/replace-file.ts'
import { UsageError } from '../../command/errors.ts'

type Signed = Record<string, string>

const nameOf = ({ file }: SignedFile): string => `${file.network} ${file.version}`

/** @throws UsageError if the key has signed another file of this version */
export function checkSignedBefore(key: string, signed: SignedFile): void {
  const before = read(key)[nameOf(signed)]
  if (before === undefined || before === hash('sha256', signed.bytes)) return
  const { network, version } = signed.file
  throw new UsageError(
    `you have already signed a different version ${version} of the network ${network}, and two would split the network`,
    'if that version was never published and all maintainers discard it, repeat the command with --replace'
  )
}

export function noteSigned(key: string, signed: SignedFile): void {
  const all = { ...read(key), [nameOf(signed)]: hash('sha256', signed.bytes) }
  replaceFileSync(`${key}.signed`, `${JSON.stringify(all, null, 2)}\n`)
}

function read(key: string): Signed {
  try {
    return JSON.parse(readFileSync(`${key}.signed`, 'utf8')) as Signed
  } catch {
    return {}
  }
}

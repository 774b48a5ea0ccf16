/**
 * Records which network files a maintainer has signed, in a file next to their key. Nodes keep the first valid file
 * that they see for a version, so two files with the same version would split the network.
 */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { SignedFile } from '../../../../protocol/network/file.ts'
import { replaceFileSync } from '../../../core/disk/replace-file.ts'
import { UsageError } from '../../command/errors.ts'

type SignedDigests = Record<string, string>

const recordKeyOf = ({ file }: SignedFile): string => `${file.network} ${file.version}`

/** @throws UsageError if this key has signed a different file with the same version */
export function checkSignedBefore(keyFile: string, signed: SignedFile): void {
  const previousDigest = readSignedDigests(keyFile)[recordKeyOf(signed)]
  if (previousDigest === undefined || previousDigest === hash('sha256', signed.bytes)) return
  const { network, version } = signed.file
  throw new UsageError(
    `you have already signed a different version ${version} of the network ${network}, and two would split the network`,
    'if that version was never published and all maintainers discard it, repeat the command with --replace'
  )
}

export function recordSignedFile(keyFile: string, signed: SignedFile): void {
  const all = { ...readSignedDigests(keyFile), [recordKeyOf(signed)]: hash('sha256', signed.bytes) }
  replaceFileSync(`${keyFile}.signed`, `${JSON.stringify(all, null, 2)}\n`)
}

function readSignedDigests(keyFile: string): SignedDigests {
  try {
    return JSON.parse(readFileSync(`${keyFile}.signed`, 'utf8')) as SignedDigests
  } catch {
    return {}
  }
}

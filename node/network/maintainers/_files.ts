/** Signed network files and the folders that nodes keep them in, for tests. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { FIVE, type Maintainer, signedBy } from '../../../protocol/network/_maintainers.ts'
import type { NetworkFileBundle } from '../../../protocol/network/file-wire.ts'
import { createVerify } from '../p2p/identity.ts'
import { NetworkFiles, type NetworkFilesOptions } from './network-files.ts'

/** A version that three of five maintainers have signed. */
export function version(
  number: number,
  changes: Parameters<typeof signedBy>[1] = {},
  by: readonly Maintainer[] = FIVE.slice(0, 3)
): NetworkFileBundle {
  return signedBy(by, { version: number, ...changes })
}

export function scratch(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-network-file-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  return folder
}

/** The files of a node that begins with version 1. */
export function filesIn(folder: string, changes: Partial<NetworkFilesOptions> = {}): NetworkFiles {
  return new NetworkFiles({
    folder,
    trusted: version(1),
    verify: createVerify(),
    verifyProof: () => false,
    wallMs: Date.now,
    onUnwritten: (reason) => {
      throw new Error(reason)
    },
    ...changes
  })
}

/**
 * The network files that ship with this release.
 *
 * There are none yet, because the open network has no maintainers or bootstrap nodes. `docs/providers/maintainers.md` explains
 * how to create the first file. Add its versions here, in base64 (`base64 -w0 FILE`).
 */
import { ownValue } from '../../../protocol/own-value.ts'
import { type NetworkFileBundle, unpackFile } from '../../../protocol/network/file-wire.ts'

/** All versions of each network, the oldest first, in base64. */
const SHIPPED: Readonly<Record<string, readonly string[]>> = {}

export function shippedFiles(network: string): NetworkFileBundle[] {
  const texts = ownValue(SHIPPED, network) ?? []
  return texts.map((text) => unpackFile(Buffer.from(text, 'base64'))).filter((bundle) => 'file' in bundle)
}

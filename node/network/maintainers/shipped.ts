/**
 * The network files that come with this version of Swarm.
 *
 * There are none yet: whose keys and seeds the open network begins with is a decision of people. `docs/maintainers.md` says how they
 * make the first file. Its versions then stand here, in base64 (`base64 -w0 FILE`).
 */
import { type FileParcel, unpackFile } from '../../../protocol/network/file-wire.ts'

/** All versions of each network, the oldest first, in base64. */
const SHIPPED: Readonly<Record<string, readonly string[]>> = {}

export function shippedFiles(network: string): FileParcel[] {
  const texts = Object.hasOwn(SHIPPED, network) ? (SHIPPED[network] ?? []) : []
  return texts.map((text) => unpackFile(Buffer.from(text, 'base64'))).filter((parcel) => 'file' in parcel)
}

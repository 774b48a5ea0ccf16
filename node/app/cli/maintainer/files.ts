/** Reads and writes the network files that maintainers send each other. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { NetworkFileBundle } from '../../../../protocol/network/file-wire.ts'
import { packFile, unpackFile } from '../../../../protocol/network/file-wire.ts'
import { replaceFileSync } from '../../../core/disk/replace-file.ts'
import { NetworkFileError, problemText } from '../../../network/maintainers/errors.ts'
import { readNetworkFile } from '../../../network/maintainers/read-file.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'

/**
 * Loads the network file at `path`, or else the running node's.
 * @throws NetworkFileError
 */
export async function loadNetworkFileArgument(
  path: string | undefined,
  invocation: Invocation<object>
): Promise<NetworkFileBundle> {
  if (path !== undefined) return readNetworkFile(resolve(path))
  const { file } = await responseJson((await connect(invocation))['network-file'].$get())
  const bundle = unpackFile(Buffer.from(file, 'base64'))
  if ('file' in bundle) return bundle
  throw new NetworkFileError(`the node's network file cannot be used: ${problemText(bundle)}`)
}

/**
 * Writes a new file. Never overwrites an existing one, which may contain signatures.
 * @throws UsageError
 */
export function writeNewNetworkFile(bundle: NetworkFileBundle, output: string | undefined): string {
  const { network, version } = bundle.file
  const path = resolve(output ?? `${network}-${version}.network`)
  if (existsSync(path))
    throw new UsageError(`${path} already exists`, 'choose another name with --output, or remove it')
  write(bundle, path)
  return path
}

/** Writes a world-readable network file. */
export function write(bundle: NetworkFileBundle, path: string): void {
  try {
    replaceFileSync(path, packFile(bundle), { mode: 0o644 })
  } catch (cause) {
    throw new UsageError(
      `${path} cannot be written: ${(cause as Error).message}`,
      'choose another name with --output',
      { cause }
    )
  }
}

/** Reads and writes the files that maintainers send each other. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { FileParcel } from '../../../../protocol/network/file-wire.ts'
import { packFile, unpackFile } from '../../../../protocol/network/file-wire.ts'
import { replaceFileSync } from '../../../core/disk/replace-file.ts'
import { NetworkFileError, problemText } from '../../../network/maintainers/errors.ts'
import { readNetworkFile } from '../../../network/maintainers/read-file.ts'
import { answer } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'

/** The file that the user names, or that of the running node. @throws NetworkFileError */
export async function givenFile(path: string | undefined, invocation: Invocation<object>): Promise<FileParcel> {
  if (path !== undefined) return readNetworkFile(resolve(path))
  const { file } = await answer((await connect(invocation))['network-file'].$get())
  const parcel = unpackFile(Buffer.from(file, 'base64'))
  if ('file' in parcel) return parcel
  throw new NetworkFileError(`the node's network file cannot be used: ${problemText(parcel)}`)
}

/** Writes a new file. Another one of that name may have signatures, so it stays. @throws UsageError */
export function writeNew(parcel: FileParcel, output: string | undefined): string {
  const { network, version } = parcel.file
  const path = resolve(output ?? `${network}-${version}.network`)
  if (existsSync(path))
    throw new UsageError(`${path} already exists`, 'choose another name with --output, or remove it')
  write(parcel, path)
  return path
}

/** Everybody may read it. */
export function write(parcel: FileParcel, path: string): void {
  try {
    replaceFileSync(path, packFile(parcel), { mode: 0o644 })
  } catch (cause) {
    throw new UsageError(
      `${path} cannot be written: ${(cause as Error).message}`,
      'choose another name with --output',
      { cause }
    )
  }
}

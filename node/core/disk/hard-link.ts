/** Hard-links files, with a copy as the fallback. */
import { constants } from 'node:fs'
import { copyFile } from 'node:fs/promises'
import { pooledCall } from './file-calls.ts'

/** The errors for a file system without hard links, a cross-device link, and too many links. */
const NO_LINK_CODES = ['EXDEV', 'EPERM', 'ENOTSUP', 'ENOSYS', 'EMLINK']

/**
 * Creates a hard link, or a copy if that is impossible. Neither path may be written to afterward.
 * @throws errors from `link` or `copyFile`
 */
export async function linkOrCopy(from: string | Buffer, to: string | Buffer, fsCall = pooledCall): Promise<void> {
  await fsCall('link', from, to).catch(async (error: NodeJS.ErrnoException) => {
    if (!isLinkUnsupported(error)) throw error
    await copyFile(from, to, constants.COPYFILE_FICLONE)
  })
}

/** Whether a link failed for a reason that copying avoids. */
export function isLinkUnsupported(error: unknown): boolean {
  return NO_LINK_CODES.includes((error as NodeJS.ErrnoException).code ?? '')
}

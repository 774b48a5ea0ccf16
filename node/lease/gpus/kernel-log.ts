/** Reads what the kernel adds to its log. */
import { constants, read } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { promisify } from 'node:util'
import { handover } from '../../machine/privileged/monitor/confined.ts'

const DEVICE = '/dev/kmsg'
/** The kernel's longest record. A read with less room fails. */
const MAX_RECORD_BYTES = 8192

export class KernelLog {
  readonly #file: Pick<FileHandle, 'fd' | 'close'>
  readonly #buffer = Buffer.alloc(MAX_RECORD_BYTES)

  private constructor(file: Pick<FileHandle, 'fd' | 'close'>) {
    this.#file = file
  }

  /** Opens the log at its end. Undefined if this process may not read it, as in some containers. */
  static async open(path = DEVICE): Promise<KernelLog | undefined> {
    try {
      // A confined node cannot open it again, so it keeps root's descriptor.
      const fd = handover()?.kernelLogFd
      const handed = fd === undefined ? undefined : { fd, close: async () => {} }
      const log = new KernelLog(handed ?? (await open(path, constants.O_RDONLY | constants.O_NONBLOCK)))
      await log.read()
      return log
    } catch {
      return undefined
    }
  }

  /** The messages since the last call. What programs have written to the log is left out, since it proves nothing. */
  async read(): Promise<string[]> {
    const messages: string[] = []
    for (;;) {
      const record = await this.#next()
      if (record === undefined) return messages
      const [, priority, text = ''] = /^(\d+),[^;]*;(.*)/.exec(record) ?? []
      // The facility is above the three bits of the level, and the kernel's own is 0.
      if (Number(priority) < 8) messages.push(text)
    }
  }

  /** One record, `''` for one that was overwritten before it was read, or undefined if there is none. */
  async #next(): Promise<string | undefined> {
    try {
      const { bytesRead } = await promisify(read)(this.#file.fd, this.#buffer, 0, MAX_RECORD_BYTES, null)
      return bytesRead === 0 ? undefined : this.#buffer.toString('utf8', 0, bytesRead)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EAGAIN') return undefined
      if (code === 'EPIPE') return ''
      throw error
    }
  }

  async close(): Promise<void> {
    await this.#file.close()
  }
}

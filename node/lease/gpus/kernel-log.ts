/** Reads new messages from the kernel log. */
import { constants, read } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { promisify } from 'node:util'
import { handover } from '../../machine/privileged/monitor/confined.ts'

const DEVICE = '/dev/kmsg'
/** The kernel's maximum record size. A read into a smaller buffer fails. */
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
      // A node that has dropped root cannot open the log, so it uses the descriptor that root opened.
      const fd = handover()?.kernelLogFd
      const inherited = fd === undefined ? undefined : { fd, close: async () => {} }
      const log = new KernelLog(inherited ?? (await open(path, constants.O_RDONLY | constants.O_NONBLOCK)))
      await log.read()
      return log
    } catch {
      return undefined
    }
  }

  /** Returns the messages since the last call. Skips messages written from user space, which cannot be trusted. */
  async read(): Promise<string[]> {
    const messages: string[] = []
    for (;;) {
      const record = await this.#next()
      if (record === undefined) return messages
      const [, priority, text = ''] = /^(\d+),[^;]*;(.*)/.exec(record) ?? []
      // The low three bits are the level and the rest is the facility, which is 0 for the kernel.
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

/** Tiny EFI programs, for tests. */

const ALIGNMENT = 512
export const CHECKSUM_AT = 152
export const CERTIFICATES_AT = 232

export function efiProgram(sections: [name: string, content: Buffer | string][]): Buffer {
  const headers = Buffer.alloc(2 * ALIGNMENT)
  headers.write('MZ')
  headers.writeUInt32LE(64, 0x3c)
  headers.write('PE', 64)
  headers.writeUInt16LE(sections.length, 70)
  headers.writeUInt16LE(240, 84) // the length of the optional header
  headers.writeUInt16LE(0x20b, 88)
  headers.writeUInt32LE(headers.length, 148)
  headers.writeUInt32LE(16, 196) // the number of data directories
  let file = headers
  for (const [index, [name, content]] of sections.entries()) {
    const bytes = Buffer.from(content)
    const padded = Math.ceil(bytes.length / ALIGNMENT) * ALIGNMENT
    const entry = file.subarray(328 + 40 * index)
    entry.write(name)
    entry.writeUInt32LE(bytes.length, 8)
    entry.writeUInt32LE(padded, 16)
    entry.writeUInt32LE(file.length, 20)
    file = Buffer.concat([file, bytes], file.length + padded)
  }
  return file
}

export function kernelImage(cmdline = 'quiet', ...more: [name: string, content: string][]): Buffer {
  const kernel = efiProgram([['.text', 'kernel']])
  return efiProgram([['.text', 'stub'], ['.cmdline', cmdline], ['.initrd', 'initrd'], ['.linux', kernel], ...more])
}

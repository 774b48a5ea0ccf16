/** Predicts what firmware and systemd's stub measure when they boot a unified kernel image. */
import { createHash, hash } from 'node:crypto'
import { AttestationError } from './errors.ts'
import type { Measurements } from './schema.ts'

/** The sections that the stub measures, in its order rather than the file's. */
const MEASURED_SECTIONS = ['.linux', '.osrel', '.cmdline', '.initrd', '.uname', '.sbat']
/** The stub's own code and data, and signatures. Any other section might be measured by some stub. */
const UNMEASURED_SECTIONS = /^\.(text|rodata|rdata|data|bss|reloc|sdmagic|dynamic|dynsym|rela|pcrsig)$/
const PE_SIGNATURE = 0x4550
const PE32_PLUS = 0x20b
const SECTION_HEADER_BYTES = 40
/** Offsets in the optional header. */
const Field = { headerBytes: 60, checksum: 64, directories: 108, certificates: 144, end: 152 } as const

interface Section {
  name: string
  start: number
  /** The size in memory. */
  size: number
  /** The bytes in the file, with padding. */
  raw: Buffer
}

interface Executable {
  sections: Section[]
  /** The Authenticode digest, which leaves out the checksum and the signatures. */
  digest: Buffer
}

export function measurementsOf(image: Buffer): Measurements {
  const { sections, digest } = parseExecutable(image)
  const kernel = contentOf(sections, '.linux')
  if (!kernel) throw notAnImage('it has no section .linux')
  const unknown = sections.find(({ name }) => !MEASURED_SECTIONS.includes(name) && !UNMEASURED_SECTIONS.test(name))
  if (unknown) {
    const name = unknown.name.replace(/[^!-~]/g, '?')
    throw new AttestationError(`Swarm cannot predict how the section ${name} is measured; build the image without it`)
  }
  const action = hash('sha256', 'Calling EFI Application from Boot Option', 'buffer')
  const firmware = [hash('sha256', Buffer.alloc(4), 'buffer'), digest]
  const stub = MEASURED_SECTIONS.flatMap((name) => {
    const content = contentOf(sections, name)
    return content ? [hash('sha256', `${name}\0`, 'buffer'), hash('sha256', content, 'buffer')] : []
  })
  // Up to systemd 257, the stub loads the kernel through the firmware, which then measures the kernel too.
  const boots = [[...firmware, parseExecutable(kernel).digest], firmware]
  return {
    pcr4: boots.map((events) => extendPcr([action, ...events])),
    pcr4WithoutAction: boots.map(extendPcr),
    pcr11: extendPcr(stub)
  }
}

/** The stub ignores an empty section. */
function contentOf(sections: Section[], name: string): Buffer | undefined {
  const [section, second] = sections.filter((candidate) => candidate.name === name)
  if (second) throw notAnImage(`it has several sections ${name}`)
  return section?.size ? slice(section.raw, 0, section.size) : undefined
}

function parseExecutable(file: Buffer): Executable {
  if (file.toString('latin1', 0, 2) !== 'MZ') throw notAnImage('it or its kernel is not an EFI program')
  const coffAt = slice(file, 0x3c, 4).readUInt32LE()
  const coff = slice(file, coffAt, 24)
  const optionalAt = coffAt + coff.length
  const optional = slice(file, optionalAt, coff.readUInt16LE(20))
  const isPe64 = coff.readUInt32LE() === PE_SIGNATURE && optional.length >= Field.end
  if (!isPe64 || optional.readUInt16LE() !== PE32_PLUS || optional.readUInt32LE(Field.directories) < 5) {
    throw notAnImage('it or its kernel is not a 64-bit EFI program')
  }
  const headers = slice(file, 0, optional.readUInt32LE(Field.headerBytes))
  const sections = Array.from({ length: coff.readUInt16LE(6) }, (_, index): Section => {
    const entry = slice(headers, optionalAt + optional.length + index * SECTION_HEADER_BYTES, SECTION_HEADER_BYTES)
    const start = entry.readUInt32LE(20)
    const name = entry.toString('latin1', 0, 8).replace(/\0+$/, '')
    return { name, start, size: entry.readUInt32LE(8), raw: slice(file, start, entry.readUInt32LE(16)) }
  })

  const imageHash = createHash('sha256')
    .update(headers.subarray(0, optionalAt + Field.checksum))
    .update(headers.subarray(optionalAt + Field.checksum + 4, optionalAt + Field.certificates))
    .update(headers.subarray(optionalAt + Field.end))
  let hashedBytes = headers.length
  for (const { raw } of sections.toSorted((a, b) => a.start - b.start)) {
    hashedBytes += raw.length
    if (hashedBytes > file.length) throw notAnImage('its sections overlap')
    imageHash.update(raw)
  }
  const signatureBytes = optional.readUInt32LE(Field.certificates + 4)
  imageHash.update(slice(file, hashedBytes, file.length - hashedBytes - signatureBytes))
  return { sections, digest: imageHash.digest() }
}

function slice(bytes: Buffer, start: number, length: number): Buffer {
  if (length < 0 || start + length > bytes.length) throw notAnImage('it is cut off or damaged')
  return bytes.subarray(start, start + length)
}

/** The value of a register that starts at zero and is extended with these digests. */
function extendPcr(digests: Buffer[]): string {
  return digests
    .reduce((value, digest) => hash('sha256', Buffer.concat([value, digest]), 'buffer'), Buffer.alloc(32))
    .toString('hex')
}

function notAnImage(reason: string): AttestationError {
  return new AttestationError(`the file is not a unified kernel image: ${reason}`)
}

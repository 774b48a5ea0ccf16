import { hash } from 'node:crypto'
import test from 'ava'
import { CERTIFICATES_AT, CHECKSUM_AT, efiProgram, kernelImage } from './_image.ts'
import { AttestationError } from './errors.ts'
import { measurementsOf } from './measurements.ts'

const plain = measurementsOf(kernelImage())

test('the prediction equals that of an implementation that was compared with real boots', (t) => {
  t.like(plain, {
    pcr4: [
      '593542346d858016514c99ebe6415d940b962cf176805491bcb38e689fca58d7',
      '8b762b9c2199071dcc6be863802217c5e75a7ba49368f8edd2233e7691e3c08a'
    ],
    pcr11: '2d95ffa11bbc055402ea15aa3584be0e18c5f219b95ab1502762aec5ef340b3d'
  })
})

test('PCR 4 is also predicted for firmware that measures only the separator and the image', (t) => {
  const file = kernelImage()
  const signed = Buffer.concat([
    file.subarray(0, CHECKSUM_AT),
    file.subarray(CHECKSUM_AT + 4, CERTIFICATES_AT),
    file.subarray(CERTIFICATES_AT + 8)
  ])
  let pcr = '00'.repeat(32)
  for (const event of [Buffer.alloc(4), signed]) pcr = hash('sha256', Buffer.from(pcr + hash('sha256', event), 'hex'))
  t.like(plain.pcr4WithoutAction, { length: 2, 1: pcr })
})

test('the command line changes both registers, and other bytes only PCR 4', (t) => {
  const other = measurementsOf(kernelImage('debug'))
  t.not(other.pcr11, plain.pcr11)
  const appended = measurementsOf(Buffer.concat([kernelImage(), Buffer.alloc(8)]))
  t.is(appended.pcr11, plain.pcr11)
  t.is(new Set([...plain.pcr4, ...other.pcr4, ...appended.pcr4]).size, 6)
})

test('a signature for Secure Boot changes nothing', (t) => {
  const signed = Buffer.concat([kernelImage(), Buffer.alloc(64, 1)])
  signed.writeUInt32LE(1234, CHECKSUM_AT)
  signed.writeUInt32LE(signed.length - 64, CERTIFICATES_AT)
  signed.writeUInt32LE(64, CERTIFICATES_AT + 4)
  t.deepEqual(measurementsOf(signed), plain)
})

test('what cannot be predicted is refused', (t) => {
  const cases: [Buffer, RegExp][] = [
    [Buffer.alloc(0), /not an EFI program/],
    [kernelImage().subarray(0, -1), /cut off/],
    [efiProgram([['.text', 'x']]), /no section \.linux/],
    [efiProgram([['.linux', 'x']]), /kernel is not an EFI program/],
    [kernelImage('quiet', ['.cmdline', 'debug']), /several sections \.cmdline/],
    [kernelImage('quiet', ['.ucode', 'x']), /section \.ucode is measured/],
    [kernelImage('quiet', ['.profile', 'x']), /section \.profile is measured/]
  ]
  for (const [file, message] of cases) t.throws(() => measurementsOf(file), { instanceOf: AttestationError, message })
})

import test from 'ava'
import { runtimeDataOf, softChip } from './_snp.ts'
import { softTpm } from './_tpm.ts'
import { AttestationError } from './errors.ts'
import { checkHardwareReport } from './snp.ts'

const DAY_MS = 86_400_000
const { identity } = softTpm()
const chip = softChip()
const data = runtimeDataOf(identity.key)
const good = chip.report(data)

const refusal = (message: RegExp) => ({ instanceOf: AttestationError, message })

function checking(report: Buffer, chain = chip.chain, options: object = { roots: chip.roots }): () => void {
  return () => checkHardwareReport({ ...identity, hardwareReport: report.toString('base64') }, chain.join(''), options)
}

function flipped(offset: number): Buffer {
  const copy = Buffer.from(good)
  copy.writeUInt8(copy.readUInt8(offset) ^ 1, offset)
  return copy
}

test('a report is accepted only with its whole, valid chain from a known root', (t) => {
  t.notThrows(checking(good))
  t.throws(checking(good, chip.chain, {}), refusal(/AMD's root/))
  const other = softChip()
  t.throws(checking(other.report(data)), refusal(/not signed by/))
  for (const forged of [1, 2]) {
    const chain = [...other.chain.slice(0, forged), ...chip.chain.slice(forged)]
    t.throws(checking(other.report(data), chain), refusal(/chain is broken/))
  }
  t.throws(checking(good, chip.chain.slice(1)), refusal(/three certificates/))
  t.throws(checking(good, ['-----BEGIN CERTIFICATE-----']), refusal(/damaged/))
  for (const nowAt of [Date.now() - DAY_MS, Date.now() + 3 * DAY_MS]) {
    t.throws(checking(good, chip.chain, { roots: chip.roots, nowAt }), refusal(/valid only from/))
  }
})

test('debugging, a migration agent and other privilege levels are refused', (t) => {
  const signedWith = (value: number, offset: number) => chip.report(data, (snp) => snp.writeUInt32LE(value, offset))
  t.throws(checking(signedWith(0xb001f, 0x08)), refusal(/debugging/))
  t.throws(checking(signedWith(0x7001f, 0x08)), refusal(/migration agent/))
  t.throws(checking(signedWith(2, 0x30)), refusal(/VMPL 0/))
})

test("the report must bind the machine's key", (t) => {
  const forOther = chip.report(runtimeDataOf(softTpm().identity.key))
  t.throws(checking(forOther), refusal(/another attestation key/))
  t.throws(checking(Buffer.concat([forOther.subarray(0, 1236), data])), refusal(/runtime data/))
  t.throws(checking(chip.report(Buffer.from('{"keys":[]}'))), refusal(/names no attestation key/))
})

test('missing, altered and foreign reports are refused', (t) => {
  t.throws(() => checkHardwareReport(identity, chip.chain.join('')), refusal(/no hardware report/))
  t.throws(checking(good.subarray(0, 1000)), refusal(/Azure's format/))
  t.throws(checking(flipped(1224)), refusal(/not from AMD/))
  for (const offset of [0, 0x29f, 0x2a0, 0x2e8]) t.throws(checking(flipped(32 + offset)), refusal(/not signed by/))
})

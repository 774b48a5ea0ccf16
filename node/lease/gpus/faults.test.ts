import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { type GpuFault, FaultWatch } from './faults.ts'
import { faultOf, parseXid } from './xid.ts'

const LOST = 'NVRM: Xid (PCI:0000:3b:00): 79, pid=4242, name=python3, GPU has fallen off the bus.'

test('an Xid has its code, GPU and text, in every form that drivers write', (t) => {
  t.deepEqual(parseXid(LOST), {
    code: 79,
    pci: '0000:3b:00',
    text: 'pid=4242, name=python3, GPU has fallen off the bus.'
  })
  t.like(parseXid('NVRM: Xid (0000:03:00): 14, Channel 00000001'), { code: 14, pci: '0000:03:00' })
  t.like(parseXid("NVRM: Xid (PCI:0000:C6:00 GPU-I:05): 94, pid='<unknown>', name=<unknown>, Contained"), {
    code: 94,
    pci: '0000:c6:00'
  })
  t.is(parseXid('NVRM: GPU at PCI:0000:3b:00: GPU-b850f46d-d5ea-c752-ddf3-c4453e44d3f7'), undefined)
})

test('a program whose name looks like an Xid is none', (t) => {
  t.is(parseXid(`process '${LOST}' started with executable stack`), undefined)
})

test('errors that a program can cause are not held against the GPU', (t) => {
  const blamed = (code: number) => faultOf({ code, pci: '', text: '' }) !== undefined
  t.deepEqual([13, 31, 43, 45, 63, 68, 74, 109, 154, 999].filter(blamed), [])
  t.deepEqual([48, 62, 64, 79, 94, 95, 119, 120].filter(blamed), [48, 62, 64, 79, 94, 95, 119, 120])
})

test('a broken GPU is told with its units, from the kernel only, and from now on', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-faults-'))
  const log = join(folder, 'kmsg')
  execFileSync('mkfifo', [log])
  for (const [address, minor] of [
    ['0000:3b:00.0', 3],
    ['0000:af:00.0', 4]
  ] as const) {
    mkdirSync(join(folder, 'gpus', address), { recursive: true })
    const text = `GPU UUID: \t GPU-0000000${minor}-0000-0000-0000-000000000000\nDevice Minor: \t ${minor}\n`
    writeFileSync(join(folder, 'gpus', address, 'information'), text)
  }
  // A pipe that is open for both ways neither blocks nor ends, like the kernel's log.
  const kernel = await open(log, 'r+')
  await kernel.write(`4,1,100,-;${LOST}\n`)
  const devices = new Map([
    ['MIG-a', { uuid: 'MIG-a', minor: 3 }],
    ['MIG-b', { uuid: 'MIG-b', minor: 3 }],
    ['GPU-c', { uuid: 'GPU-c', minor: 4 }]
  ])
  const watch = new FaultWatch(devices, { log, driverFolder: join(folder, 'gpus') })
  const told: GpuFault[] = []
  watch.subscribe((fault) => told.push(fault))
  await watch.look()
  t.deepEqual(told, [], 'what was in the log before is not told')

  for (const record of [
    `12,2,200,-;${LOST}`,
    '6,3,300,-;usb 1-1: new device',
    `4,4,400,-;${LOST.replace('79', '31')}`
  ]) {
    await kernel.write(`${record}\n`)
    await watch.look()
  }
  t.deepEqual(told, [], 'a program wrote the first line, and can have caused the last')

  await kernel.write(`4,5,500,-;${LOST}\n`)
  await watch.look()
  t.deepEqual(told, [{ units: ['MIG-a', 'MIG-b'], reason: 'the GPU has fallen off the bus (Xid 79)', isFatal: true }])
  await watch.close()
  await kernel.close()
  rmSync(folder, { recursive: true })
})

test('without a kernel log nothing is told', async (t) => {
  const watch = new FaultWatch(new Map(), { log: '/does/not/exist' })
  const told: GpuFault[] = []
  watch.subscribe((fault) => told.push(fault))
  await watch.look()
  await watch.close()
  t.deepEqual(told, [])
})

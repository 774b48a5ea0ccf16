import test from 'ava'
import { DAY_MS, FIVE, fileOf, maintainer, MADE_AT, signedBy, verify } from './_maintainers.ts'
import { fileProblem, MAX_FILE_BYTES, verifiedChain, successorProblem, signersProblem } from './file.ts'
import { packFile, readFile, unpackFile } from './file-wire.ts'

const three = FIVE.slice(0, 3)
const seeds = Array.from({ length: 8 }, (_, number) => ({
  peer: maintainer(100 + number).peer,
  address: `203.0.${100 + number}.77:41010`
}))

test('a file with five maintainers, eight seeds, exclusions and three signatures fits into one value of the public DHT', (t) => {
  const signed = signedBy(three, {
    network: 'our-network',
    version: 300,
    seeds,
    exclusions: new Uint8Array(32).fill(7)
  })
  const packed = packFile(signed)
  t.true(packed.length <= MAX_FILE_BYTES, `${packed.length} bytes`)
  t.deepEqual(unpackFile(packed), signed)
})

test('the next version needs enough signatures of the maintainers before it, and of its own', (t) => {
  const before = fileOf()
  const problemOf = (...given: Parameters<typeof signedBy>) =>
    successorProblem(before, signedBy(...given), verify)?.field
  t.is(problemOf(three, { version: 2 }), undefined)
  t.is(problemOf(FIVE.slice(0, 2), { version: 2 }), 'signatures')
  t.is(
    problemOf([maintainer(1), maintainer(1), maintainer(1)], { version: 2 }),
    'signatures',
    'one maintainer three times'
  )
  t.is(
    problemOf([maintainer(1), maintainer(8), maintainer(9)], { version: 2 }),
    'signatures',
    'a maintainer and two strangers'
  )
  const taken = [maintainer(11), maintainer(12), maintainer(13)]
  const maintainers = taken.map(({ peer }) => peer)
  t.is(problemOf(taken, { version: 2, keepers: maintainers, threshold: 2 }), 'signatures')
  t.is(problemOf(three, { version: 2, keepers: maintainers, threshold: 2 }), 'signatures')
  t.is(problemOf([...three, ...taken.slice(1)], { version: 2, keepers: maintainers, threshold: 2 }), undefined)
})

test('older and skipped versions, those of other networks and rules out of bounds are refused, whoever has signed them', (t) => {
  const before = fileOf({ version: 4 })
  const problemOf = (changes: Parameters<typeof signedBy>[1]) =>
    successorProblem(before, signedBy(FIVE, changes), verify)
  t.is(problemOf({ version: 5 }), undefined)
  for (const version of [3, 4, 6]) t.is(problemOf({ version })?.field, 'version')
  t.is(problemOf({ version: 5, network: 'other' })?.field, 'network')
  for (const strangersPercent of [0, 21, 100, Number.NaN])
    t.is(problemOf({ version: 5, rules: { strangersPercent } })?.field, 'strangersPercent')
})

test('no file lets one maintainer decide, or depends on all of them', (t) => {
  const maintainers = FIVE.map(({ peer }) => peer)
  t.is(fileProblem(fileOf()), undefined)
  t.is(fileProblem(fileOf({ threshold: 4 })), undefined)
  for (const threshold of [0, 1, 2, 5, 6]) t.is(fileProblem(fileOf({ threshold }))?.field, 'threshold')
  t.is(fileProblem(fileOf({ keepers: maintainers.slice(0, 2), threshold: 2 }))?.field, 'keepers')
  t.is(fileProblem(fileOf({ keepers: [...maintainers.slice(1), maintainers[1] as string] }))?.field, 'keepers')
})

test('whoever was away for long goes through all versions, in whatever order they come', (t) => {
  const start = signedBy(three)
  // In each version a maintainer is replaced. In the last one nobody of the first is left.
  const maintainersOf = (version: number) => Array.from({ length: 5 }, (_, place) => maintainer(version + place))
  const others = [6, 4, 2, 5, 3].map((version) => {
    const maintainers = maintainersOf(version)
    return signedBy(maintainers.slice(0, 3), { version, keepers: maintainers.map(({ peer }) => peer) })
  })
  const way = verifiedChain(start, others, verify)
  t.deepEqual(
    way.map(({ file }) => file.version),
    [1, 2, 3, 4, 5, 6]
  )
  t.is(verifiedChain(start, others.slice(0, 2), verify).length, 1, 'without version 2 there is no way')
})

test('a changed byte makes all signatures invalid, and any bytes are read without an exception', (t) => {
  const signed = signedBy(three, { seeds })
  for (let at = 0; at < signed.bytes.length; at += 7) {
    const bytes = signed.bytes.slice()
    bytes[at] = (bytes[at] ?? 0) ^ 1
    const read = readFile(bytes, signed.signatures)
    if ('file' in read) t.not(signersProblem(read, signed.file, verify), undefined, `byte ${at}`)
    t.notThrows(() => unpackFile(packFile(signed).slice(0, at)))
  }
})

test('dates must be sensible, but no clock is asked', (t) => {
  t.is(fileProblem(fileOf({ endsAt: MADE_AT }))?.field, 'end')
  t.is(fileProblem(fileOf({ endsAt: MADE_AT + 800 * DAY_MS }))?.field, 'end')
  const old = { madeAt: DAY_MS, endsAt: 2 * DAY_MS }
  t.is(successorProblem(fileOf(old), signedBy(three, { ...old, version: 2 }), verify), undefined)
})

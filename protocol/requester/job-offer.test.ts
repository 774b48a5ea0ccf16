import test from 'ava'
import { Feature } from '../fit/features.ts'
import { MAX_INDEX_CHARS } from '../fit/indexes.ts'
import { sealEnvelope } from '../messages/envelope.ts'
import type { JobOffer, Requirements } from '../messages/messages.ts'
import { JOB, needsOf } from './_script.ts'
import { trimOffer } from './job-offer.ts'

const text = (chars: number): string => 'a'.repeat(chars)

function offerWith(more: Partial<Requirements>): JobOffer {
  const driver = { minDriver: '525.60.13', minCuda: '12.8', codeFrom: '7.0', codeBelow: '13.0' }
  const needs = needsOf({
    gpus: { models: ['rtx4090', 'a100', 'h100'], minMemoryGb: 24, maxMemoryGb: 80, count: 1, ...driver },
    requirements: text(64),
    family: text(16),
    archiveSketch: text(64),
    packageSketch: text(32),
    ...more
  })
  const addrs = [text(128), text(128), text(128)]
  return { type: 'jobOffer', job: JOB, attempt: 1, name: '', trace: text(32), oneIn: 0, needs, addrs }
}

function sealedBytes(offer: JobOffer): number {
  const signed = { from: text(52), issuedAt: 4e12, expiresAt: 4e12, body: { ...offer, oneIn: 2 ** 31 } }
  return sealEnvelope(signed, { network: text(32), sign: () => new Uint8Array(64) }).length
}

test('an offer loses only sketches and addresses, and only if it exceeds 1 KiB', (t) => {
  const image = { list: text(64), sizeBytes: 1e10, diskBytes: 1e10, host: text(40), arch: 'arm64', libc: '2.36' }
  const largest = (...without: Feature[]): Partial<Requirements> => {
    // No job requires these: providers only advertise them.
    const absent: Feature[] = [...without, Feature.packing, Feature.streams]
    const features = Object.values(Feature).filter((feature) => !absent.includes(feature))
    return { image, features, rayOnDemand: true, egress: 'internet', dataBytes: 1e12 }
  }
  // A job has a conda environment or a digest of requirements.
  const either = (...without: Feature[]): Array<Partial<Requirements>> => [
    largest(...without, Feature.conda, Feature.pixi),
    { ...largest(...without), requirements: '' }
  ]
  // A range has no ranks, and is no dev session or Slurm script.
  const ranges = either(Feature.split, Feature.mpi, Feature.dev, Feature.slurm)
  const cases = [
    {},
    // Only jobs for one provider are split, and those need no MPI or mount.
    ...either(Feature.mpi, Feature.shared),
    ...ranges.map((needs) => ({ ...needs, maxNodes: 256 })),
    // A dev session is no Slurm script.
    ...either(Feature.split, Feature.dev),
    ...either(Feature.split, Feature.slurm),
    // A total of GPUs excludes all that assumes equal counts.
    ...either(Feature.split, Feature.mpi, Feature.slurm).map((needs) => ({
      ...needs,
      totalGpus: 256
    }))
  ]
  for (const more of cases)
    for (let chars = 0; chars <= MAX_INDEX_CHARS; chars++) {
      const offer = offerWith({ ...more, index: text(chars) })
      const sent = trimOffer(offer)
      const { archiveSketch: _archive, packageSketch: _packages, ...needs } = offer.needs
      t.true(sealedBytes(sent) <= 1024)
      t.is(sent === offer, sealedBytes(offer) <= 1024)
      t.like(sent.needs, needs)
      t.not(sent.addrs.length, 0)
    }
})

test('an offer carries the PTX requirement unless that would cost it an address', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  const withPtx = { ...gpus, ptx: { compute: '10.0', driver: '595' }, ptxFromLock: true }
  t.deepEqual(trimOffer(offerWith({ gpus: withPtx })).needs.gpus, withPtx)
  const full = { index: text(MAX_INDEX_CHARS), features: Object.values(Feature) }
  t.deepEqual(trimOffer(offerWith({ gpus: withPtx, ...full })), trimOffer(offerWith({ gpus, ...full })))
})

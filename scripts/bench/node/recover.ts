/**
 * `recover_10k_ms`: the time in which a node recovers from a journal of 10,000 records. It opens the store, replays the
 * records with the real state machine, and handles the input `restarted`. The records come from simulated jobs of a
 * requester. Each run has a new process, so that only the disk cache and the compile cache are warm.
 */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { promisify } from 'node:util'
import { withJob } from '../../../node/jobs/running/_many-jobs.ts'
import { openStore, type Store } from '../../../node/core/store/store.ts'
import { createPeer, type PeerRecord, type PeerState } from '../../../protocol/peer.ts'
import { createRng } from '../../../protocol/rng.ts'
import { Script } from '../../../protocol/requester/_script.ts'
import type { Bench } from '../bench.ts'
import { tempFolders } from '../node-process.ts'

const RECORDS = 10_000
const RUNS = 9

/** The records of one two-member job: its offer, its lease renewals, and finally the loss of its lead. */
function sampleJobRecords(): PeerRecord[] {
  const script = new Script().running(['p1', 'p2'])
  while (script.job().state !== 'ended') script.pass(20_000)
  return script.journal
}

/** Fills a store's journal with the records of many jobs, each with its own id. */
async function fillJournal(dir: string): Promise<void> {
  const jobRecords = sampleJobRecords()
  const store = await openStore({ dir, snapshotEvery: 10 * RECORDS })
  await store.recover({ initial: () => undefined, apply: () => undefined })
  for (let index = 0; index < RECORDS; index++) {
    const id = `j-${Math.floor(index / jobRecords.length)
      .toString(16)
      .padStart(16, '0')}`
    await store.journal.append([withJob(jobRecords[index % jobRecords.length], id)])
  }
  await store.close()
}

/** Runs a node's recovery, from opening the store to the first state transition, and returns the time in ms. */
async function recover(dir: string): Promise<number> {
  const hash = (data: Uint8Array): Uint8Array => createHash('sha256').update(data).digest()
  const stateMachine = createPeer({ self: 'me', hash, commitDigest: () => 'digest' })
  const fold = {
    initial: stateMachine.initial,
    apply: (state: PeerState, record: unknown): PeerState => stateMachine.apply(state, record as PeerRecord),
    applyAll: (state: PeerState, records: readonly unknown[]): PeerState =>
      stateMachine.applyAll(state, records as PeerRecord[])
  }
  const started = performance.now()
  const store: Store = await openStore({ dir, snapshotEvery: 10 * RECORDS })
  const { state, replay } = await store.recover(fold)
  stateMachine.decide(state, { type: 'restarted' }, { monoMs: 0, wallMs: Date.now(), rng: createRng(1) })
  const ms = performance.now() - started
  await store.close()
  if (replay.records !== RECORDS) throw new Error(`recovered ${replay.records} of ${RECORDS} records`)
  return ms
}

export const bench: Bench = {
  measurements: [{ name: 'recover_10k_ms', unit: 'ms', goal: 1000, better: 'less' }],
  run: async (report) => {
    const { folder, remove } = tempFolders()
    const runs: number[] = []
    try {
      await fillJournal(folder('node'))
      for (let run = 0; run <= RUNS; run++) {
        const args = [import.meta.filename, folder('node')]
        const { stdout } = await promisify(execFile)(process.execPath, args)
        // The first process fills the compile cache and does not count.
        if (run > 0) runs.push(Number(stdout))
        report(`${run === 0 ? 'warm-up' : `run ${run} of ${RUNS}`}: ${Math.round(Number(stdout))} ms`)
      }
    } finally {
      remove()
    }
    return { recover_10k_ms: runs }
  }
}

if (import.meta.main) console.log(await recover(process.argv[2] ?? ''))

import test from 'ava'
import { JobBackups, type JobBackupsOptions } from './backups.ts'

test('a job has a default backup only among friends, and only if its result comes to this machine', (t) => {
  for (const [change, hasBackup] of [
    [{}, true],
    [{ members: ['me', 'friend'] }, true],
    [{ record: { keep: { comesToo: true } } }, true],
    [{ members: ['friend', 'stranger'] }, false],
    [{ members: ['me'] }, false],
    [{ minNodes: 1 }, false],
    [{ maxSaved: 0 }, false],
    [{ record: { upload: { url: 's3://bucket' } } }, false],
    [{ record: { keep: { comesToo: false } } }, false],
    [{ record: { origin: { isReplica: true } } }, false]
  ] as const) {
    const { members, minNodes, maxSaved, record } = {
      members: ['friend'],
      minNodes: 0,
      maxSaved: 9,
      record: {},
      ...change
    }
    const job = {
      attempt: 1,
      gangs: { 1: { members: members.map((peer) => ({ peer })) } },
      spec: { needs: { minNodes } }
    }
    const backups = new JobBackups({
      self: 'me',
      events: { subscribe: () => () => {} },
      files: { get: () => record },
      saved: { maxBytes: maxSaved },
      stateOf: () => ({ requester: { jobs: { job }, contacts: { mine: [], friends: { friend: 'anna' } } } }),
      maxBytes: () => 100
    } as unknown as JobBackupsOptions)
    t.deepEqual(
      backups.defaultFor('job'),
      hasBackup ? { everyMs: 60_000, maxBytes: 9 } : undefined,
      JSON.stringify(change)
    )
  }
})

import test from 'ava'
import { MemoryGuard } from './eviction.ts'

test('only a full unit evicts, and only the job that exceeds its reservation most', (t) => {
  const used: Record<string, number> = { large: 100, greedy: 700, slight: 150 }
  const done: string[] = []
  const guard = new MemoryGuard({ usedMib: (path) => used[path]!, killLargest: (path) => done.push(`kill ${path}`) })
  for (const [name, reservedMib] of Object.entries({ large: 1800, greedy: 100, slight: 100 })) {
    guard.watch(name, name, { reservedMib, unitMib: 2000, onEvicted: (mib) => done.push(`evict ${name} at ${mib}`) })
    t.teardown(() => guard.forget(name))
  }
  const check = (nowMs: number, change: Record<string, number> = {}): string[] => {
    Object.assign(used, change)
    guard.check(nowMs)
    return done.splice(0)
  }
  t.deepEqual(check(0), [])
  t.deepEqual(check(100, { large: 1800 }), ['evict greedy at 700', 'kill greedy'])
  t.deepEqual(check(200, { greedy: 110 }), [], 'its memory is being freed')
  t.deepEqual(check(1200), ['kill greedy'])
  t.deepEqual(check(3000, { greedy: 10 }), [])
  t.deepEqual(check(3100, { slight: 300 }), ['kill greedy', 'evict slight at 300', 'kill slight'])
})

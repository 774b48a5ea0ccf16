import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { SANDBOX_SETTINGS } from '../../../core/offering/sandbox.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { sweepLeftovers } from './host.ts'
import { type Level, Levels } from './levels.ts'

/** A machine on which these implementations work. Each one's sweep returns its name. */
function machine(working: string[], isRoot: boolean, stateDir = '/nonexistent'): Levels {
  const level = (sandbox: Level['sandbox']): Level => ({
    sandbox,
    load:
      async () =>
      ({ device }) => {
        const name = device === 'none' ? 'streams' : sandbox
        const capabilities = async () => ({ missing: working.includes(name) ? [] : [`${name}: mend it`] })
        return { capabilities, keepReady: async () => {}, sweep: async () => [name] } as unknown as Privileged
      }
  })
  return new Levels(
    { owner: 'a', stateDir },
    [level('full'), { ...level('full'), device: 'none' }, level('userns'), level('process')],
    isRoot
  )
}

test('a machine gets the best sandbox that works, and none that its owner has not allowed', async (t) => {
  const bySetting = async (levels: Levels): Promise<string> => {
    const names = SANDBOX_SETTINGS.map(
      async (setting) => (await (await levels.choose(setting)).chosen?.privileged.sweep([])) ?? '-'
    )
    return (await Promise.all(names)).join(' ')
  }
  const all = ['full', 'streams', 'userns', 'process']
  t.is(await bySetting(machine(all, true)), 'full full userns process')
  t.is(await bySetting(machine(all.slice(1), true)), '- streams userns process')
  t.is(await bySetting(machine(all, false)), '- userns userns process')
  t.is(await bySetting(machine(['process'], true)), '- process - process')
  t.is(await bySetting(machine([], false)), '- - - -')
})

test('a fallback names what the next better sandbox needs', async (t) => {
  const { rejected } = await machine(['process'], false).choose('auto')
  t.deepEqual(rejected.at(-1), { sandbox: 'userns', missing: ['userns: mend it'] })
})

test('user namespaces are not chosen if their folders would cover the Python of jobs', async (t) => {
  const levels = machine(['userns', 'process'], false)
  const { chosen, rejected } = await levels.choose('auto', async () => ['/data/anna/miniconda3'])
  t.deepEqual(await chosen?.privileged.sweep([]), ['process'])
  t.regex(String(rejected.at(-1)?.missing), /Python outside \/data/)
})

test('leftovers are swept at every level that was used, even if it no longer works', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-levels-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  t.deepEqual(await machine([], false, dir).sweep(), [])
  mkdirSync(join(dir, 'process'))
  t.deepEqual(await machine(['full'], true, dir).sweep(), ['full', 'process'])
})

test("a start keeps the user's own files in the directory work", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-levels-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  for (const name of ['thesis', '0123456789', 'swarm-check-aB3dE9', 'removed'])
    mkdirSync(join(dir, 'work', name, 'files'), { recursive: true })
  await sweepLeftovers(machine([], false), dir)
  t.is(readdirSync(join(dir, 'work')).length, 4, 'a node that never had a sandbox removes nothing')
  mkdirSync(join(dir, 'host'))
  await sweepLeftovers(machine([], false), dir)
  t.deepEqual(readdirSync(join(dir, 'work'), { recursive: true }), ['thesis', 'thesis/files'])
})

/** A restartable job moves between a provider of the last release and one of this version, or runs on both. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it, TITLE } from './_release-checks.ts'
import { unpackRelease } from './_releases.ts'
import { Stage } from './_stage.ts'

/** Each rank counts its starts in a checkpoint, and ends at the third. */
const PROGRAM = `
import os, pathlib, time
checkpoint = pathlib.Path(f"starts-{os.environ.get('SWARM_NODE_RANK', 0)}.ckpt")
starts = int(checkpoint.read_text()) + 1 if checkpoint.exists() else 1
# So many would be packed if no older provider had bid.
os.makedirs('out', exist_ok=True)
for number in range(201 if starts == 1 else 0): open(f'out/{number}', 'w').close()
assert len(os.listdir('out')) == 201
checkpoint.write_text(str(starts))
print('start', starts, flush=True)
if starts < 3: time.sleep(600)
`

it(`${TITLE} providers of 0.7.0 and new ones resume from each other's backups`, async (t) => {
  const main = await unpackRelease(t, '0.7.0')
  const stage = await Stage.up({ providers: 2, requesters: 1, main: (index) => (index === 1 ? main : undefined) })
  t.teardown(async () => await stage.down())
  const { requester } = stage
  for (const nodes of [1, 2]) {
    const flags = [`--nodes=${nodes}`, `--min-nodes=${nodes}`, '--per-node', '--wait=5m']
    const run = stage.start(requester, stage.program(PROGRAM, flags))
    const job = await run.job()
    const leads = new Set<string>()
    for (const start of [1, 2]) {
      await run.waitFor('stdout', new RegExp(`(start ${start}[^]*){${nodes}}`))
      const { members, attempt } = await stage.view(requester, job)
      for (const { peer } of members)
        await stage.event(
          stage.byPeer(peer),
          (each) =>
            each.event === 'saving:saved' &&
            each.job === job &&
            each.attempt === attempt &&
            Number(each['files']) > 201,
          'a backup'
        )
      const lead = stage.byPeer(members[0]?.peer)
      leads.add(lead.name)
      await stage.swarm(lead, 'provider', 'pause', '--now')
      if (nodes === 1) await run.waitFor('stdout', new RegExp(`(start \\d[^]*){${start + 1}}`))
      await stage.swarm(lead, 'provider', 'resume')
    }
    const { code, stdout, stderr } = await run.ended
    t.is(code, 0, stderr)
    t.is(stdout.match(/start \d/g)?.length, 3 * nodes, stdout)
    t.is(leads.size, 2)
    const results = globSync(join((await stage.view(requester, job)).output, '*/*.ckpt'))
    t.is(results.filter((file) => readFileSync(file, 'utf8') === '3').length, nodes)
  }
})

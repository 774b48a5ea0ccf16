/** What a node remembers of how a job was asked for, and whom it tells of the end. */
import { watch, writeFileSync } from 'node:fs'
import { access, chmod, mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { within } from '../../core/waiting.ts'
import { TestNetwork } from './_network.ts'

test('a job that has ended is told to its user, and its flags are kept without its secrets', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  await network.start('one', 'provider')
  await network.start('two', 'provider')
  const requester = await network.start('asker', 'requester')
  const told = join(network.dir, 'told')
  const script = join(network.dir, 'tell.sh')
  await mkdir(told)
  writeFileSync(script, `#!/bin/sh\necho "$NOTIFY_CAUSE: $1" > '${told}/new' && mv '${told}/new' '${told}/text'\n`)
  await chmod(script, 0o755)
  const arrived = Promise.withResolvers<void>()
  const watcher = watch(told, () => void access(join(told, 'text')).then(arrived.resolve, () => {}))
  t.teardown(() => watcher.close())

  const recipe = { flags: { nodes: '2' } }
  const { job, archive } = await requester.submit(await network.submission(undefined, { recipe, notify: [script] }))
  const [ended] = (await within(120_000, Promise.all([requester.wait(job), arrived.promise]))) ?? []
  if (ended === undefined) {
    for await (const event of requester.events({ sinceAt: 0, signal: AbortSignal.abort() }))
      t.log(JSON.stringify(event))
    return t.fail(`no notification within 120 s; the job's phase is ${requester.job(job).phase}`)
  }
  const { name, command } = ended
  t.is(await readFile(join(told, 'text'), 'utf8'), `succeeded: ${name} (${job}) has succeeded\n`)
  const { inputs, ...submission } = await requester.submission(job)
  t.deepEqual(Object.keys(inputs ?? {}), ['packages', 'after', 'results'], 'not even digests of the values')
  t.deepEqual(submission, {
    ...recipe,
    job,
    command,
    variables: ['SECRET'],
    archive: archive.sha256,
    data: []
  })
})

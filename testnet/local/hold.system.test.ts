/** `swarm run --hold`: the sandbox of a program that failed stays for a look, until its requester stops the job. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { FAILING } from './_programs.ts'
import { stage } from './_shared-stage.ts'
import { NEEDS, test as it } from './_stage.ts'

it(`${NEEDS} a program that failed is held and shown as held; a stop brings its files, its exit code and its receipt`, async (t) => {
  const flags = ['--hold', '10m', '--env', 'CODE=7']
  const args = stage.program(FAILING, flags)
  const output = args[args.indexOf('--output') + 1] ?? ''
  const run = stage.start(stage.requester, args)
  await run.waitFor('stderr', /swarm job stop j-\w+/)
  t.regex(run.stderr, /the program exited with 7 on .*; its sandbox is kept for (10|9) min( \d+ s)? and billed/)
  const job = await run.job()
  const provider = stage.byPeer((await stage.view(stage.requester, job)).members[0]?.peer)
  t.regex((await stage.swarm(stage.requester, 'job', 'list')).stdout, /failed, sandbox kept/)
  t.regex(
    (await stage.swarm(stage.requester, 'job', 'show', job)).stdout,
    /state +failed, sandbox kept[^]+sandbox +the program/
  )
  t.is((await stage.testnet.status(provider))?.provider.leases.length, 1, 'the lease goes on')
  await stage.swarm(stage.requester, 'job', 'stop', job)
  const { code, stderr } = await run.ended
  t.is(code, 7, stderr)
  t.regex(stderr, /1 of 1 receipts are signed by both sides/)
  t.is(readFileSync(join(output, provider.name, 'partial.txt'), 'utf8'), 'as far as it came')
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

/** Closed networks with real nodes, and what a node that has something to do says. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { JOB } from '../../http/_samples.ts'
import { inTerminal } from '../../terminal/_terminal.ts'
import { makePlace, serveDouble, start, swarm } from '../_harness.ts'

function setUp(t: ExecutionContext) {
  const place = makePlace(t)
  const env = {
    ...place.env,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
  }
  const run = (...args: string[]) => swarm(args, { cwd: place.workDir, env })
  const runWithin = (within: string[], ...args: string[]) =>
    start(args, { cwd: place.workDir, env: { ...env, TERM: 'xterm', SUDO_USER: 'anna' }, within }).ended
  const json = async (...args: string[]) => {
    const { code, stdout, stderr } = await run(...args, '--json')
    t.is(code, 0, stderr)
    return JSON.parse(stdout) as Record<string, unknown>
  }
  t.teardown(async () => void (await run('stop', '--force')))
  return { ...place, run, json, runWithin }
}

test('who has the invitation is in the closed network, until it gets a new secret', async (t) => {
  const anna = setUp(t)
  const ben = setUp(t)
  const made = await anna.json('network', 'new', 'lab', '--shared-secret')
  t.false(made['hasPublicNode'])
  const text = String(made['invitation'])
  t.like(await anna.json('network', 'show'), { network: 'lab', kind: 'closed', invitation: text })

  t.is((await ben.run('start', '--detach')).code, 0)
  t.like(await ben.json('status'), { network: 'swarm' })
  t.like(await ben.json('join', `${text.slice(0, 30)}\n${text.slice(30)}`), { network: 'lab', connectedPeers: 1 })

  const pid = Number((await ben.json('status'))['pid'])
  for (const seen of ['cmdline', 'environ'])
    if (existsSync(`/proc/${pid}`))
      t.false(readFileSync(`/proc/${pid}/${seen}`, 'utf8').includes(text.slice(-20)), 'others may read that')

  const renewed = await anna.json('network', 'renew')
  t.not(renewed['invitation'], text)
  t.like(await ben.json('join', text), { connectedPeers: 0 })
  t.like(await ben.json('join', String(renewed['invitation'])), { connectedPeers: 1 })

  t.like(await ben.json('network', 'leave'), { network: 'swarm', left: 'lab' })
  t.like(await ben.json('join', 'lab'), { network: 'lab', connectedPeers: 1 })
})

test('joining another network of the same name says so, and one command leads back', async (t) => {
  const anna = setUp(t)
  const ben = setUp(t)
  await anna.json('network', 'new', 'lab', '--shared-secret')
  const { invitation: own } = await ben.json('network', 'new', 'lab', '--shared-secret')
  const { invitation } = await anna.json('network', 'show')
  const { stderr } = await ben.run('join', String(invitation))
  const [, back = ''] = /had a different secret for lab.* swarm join (lab@\w+)/.exec(stderr) ?? []
  t.like(await ben.json('network'), { network: 'lab', connectedPeers: 1, others: [back] }, stderr)
  t.like(await ben.json('join', back), { network: 'lab', connectedPeers: 0 })
  const before = String(own)
  const after = String((await ben.json('network'))['invitation'])
  t.is(after.slice(0, 50), before.slice(0, 50))
})

test('a friend’s invitation leads into her closed network', async (t) => {
  const anna = setUp(t)
  const ben = setUp(t)
  await anna.json('network', 'new', 'lab', '--shared-secret')
  const { invitation } = await anna.json('invite', 'ben')
  t.is((await ben.run('start', '--detach')).code, 0)
  const refused = await ben.run('join', String(invitation))
  t.regex(refused.stderr, /in the network lab, and this one in swarm: .*swarm join --yes INVITATION/)
  t.truthy((await ben.json('join', '--yes', String(invitation)))['machines'])
  t.like(await ben.json('status'), { network: 'lab', connectedPeers: 1 })
  const { id } = await anna.json('token', 'create')
  t.regex((await anna.run('token', 'revoke', String(id))).stderr, /swarm only friends\n.*swarm network renew/)
})

test('a friend’s invitation that fails leaves the node in its network, without the secret', async (t) => {
  const anna = setUp(t)
  const ben = setUp(t)
  await anna.json('network', 'new', 'lab', '--shared-secret')
  const { stdout, stderr } = await anna.run('invite', 'ben')
  t.regex(stderr, /private network, lab; that part never expires/)
  await anna.json('friend', 'remove', 'ben')
  t.regex((await ben.run('join', stdout.trim())).stderr, /no longer valid/)
  t.like(await ben.json('network'), { network: 'swarm', running: false })
  t.deepEqual((await ben.json('network'))['others'], [])

  await anna.json('network', 'new', 'club', '--name', 'anna', '--key', join(anna.workDir, 'club.key'))
  const { invitation } = await anna.json('invite', 'ben')
  t.regex((await ben.run('join', '--yes', String(invitation))).stderr, /ask an admin to run `swarm network invite/)
  t.like(await ben.json('network'), { network: 'swarm', running: false })
})

test('only a yes in a terminal shows a name in the queue, and it can be withdrawn', async (t) => {
  const { json, runWithin } = setUp(t)
  const agreeing = inTerminal([['in the queue? [y/N]', 'y\r']])
  const inBackground = [...agreeing, 'bash', '-mc', '"$@" & wait $!', 'bash']
  t.like(await runWithin(inBackground, 'network', 'new', 'lab'), { code: 0 })
  t.like(await json('network'), { shownName: '' })
  t.like(await runWithin(agreeing, 'join', 'lab'), { code: 0 })
  t.like(await json('network'), { shownName: 'anna' })
  await json('network', 'hide-name')
  t.like(await json('network'), { shownName: '' })
  t.like(await json('network', 'show-name', 'Anna'), { shownName: 'anna' }, 'the name that the admin signed')
})

test('a node with jobs stays in its network, and nothing has changed', async (t) => {
  const { run, dir, dataDir } = setUp(t)
  const node = await serveDouble(t, dataDir)
  node.state.status = { ...node.state.status, activeJobs: [JOB], installed: { folder: '/x', running: '0.2.0' } }
  for (const words of [
    ['network', 'new', 'lab'],
    ['join', 'open']
  ]) {
    const { code, stderr } = await run(...words)
    t.is(code, 120)
    t.regex(stderr, new RegExp(`${JOB}; the node stays in it\\n→ repeat this command when they have finished`))
  }
  t.false(existsSync(join(dir, 'swarm-lab-recovery.key')))
  t.false(existsSync(join(dataDir, 'networks.json')))
  t.false(existsSync(join(dataDir, 'config.json')))
})

test('names and texts that lead nowhere are refused with what to do', async (t) => {
  const { run } = setUp(t)
  const wrong: Array<[string[], RegExp]> = [
    [['network', 'new', 'open'], /choose another name/],
    [['network', 'new', 'My Lab'], /use 1 to 32 lower-case letters/],
    [['network', 'renew'], /has no secret\n→ create a private network: swarm network new NAME/],
    [['join', 'swarm://join/lab#abc'], /copy all of the text/],
    [['join', '/ip4/127.0.0.1/tcp/4101'], /this is an address.*\n→ .*--bootstrap/],
    [['join', 'nowhere'], /no invitation to a network nowhere; it knows open, swarm\n→ ask a member/]
  ]
  for (const [words, message] of wrong) {
    const { code, stderr } = await run(...words)
    t.is(code, 2, stderr)
    t.regex(stderr, message)
  }
})

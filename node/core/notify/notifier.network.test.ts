/** Notifications to webhooks on loopback, and to programs. */
import { once } from 'node:events'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../clock.ts'
import { EventLog } from '../events/events.ts'
import { Notifier, type NotifierOptions } from './notifier.ts'
import { asPlainText } from './send.ts'
import { noLongerOffered } from './offered.ts'
import { absoluteTarget, parseTarget, targetName } from './target.ts'

interface Got {
  path: string
  authorization: string | undefined
  body: Record<string, unknown>
}

/** A server on loopback. `answer` gets the number of the request, from 1. */
async function serve(t: ExecutionContext, answer: (response: ServerResponse, count: number) => void) {
  const got: Got[] = []
  const onRequest = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { url = '', headers } = request
    got.push({ path: url, authorization: headers.authorization, body: JSON.parse(await text(request)) as Got['body'] })
    answer(response, got.length)
  }
  const server = createServer((request, response) => void onRequest(request, response))
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => {
    server.closeAllConnections()
    server.close()
  })
  return { got, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
}

function follow(options: Partial<NotifierOptions>) {
  const events = new EventLog({ file: undefined, node: 'me', clock: systemClock })
  const notifier = new Notifier({
    targets: [],
    targetsOf: async () => undefined,
    describe: () => ({ name: 'train', output: '/out', isComplete: true }),
    node: 'alice',
    events,
    pausesMs: [1, 1],
    // A busy host may need seconds to send something.
    timeoutMs: 60_000,
    closeMs: 60_000,
    ...options
  })
  const failed = (): unknown[] => events.recent({}).filter(({ event }) => event === 'notify:failed')
  const end = (more: object = {}): void =>
    events.emit({
      event: 'job:ended',
      job: 'j-1',
      cause: 'failed',
      exitCode: 3,
      signal: '',
      detail: 'exit code 3',
      ...more
    })
  return { events, notifier, failed, end }
}

/** Resolves with what could not be delivered, once there are so many. */
function failures(events: EventLog, count: number): Promise<string[]> {
  const { promise, resolve } = Promise.withResolvers<string[]>()
  const reasons: string[] = []
  events.subscribe(({ event, target, reason }) => {
    if (event === 'notify:failed' && reasons.push(`${String(target)}: ${String(reason)}`) === count) resolve(reasons)
  })
  return promise
}

test('a webhook is told how a job ended, again if it was down, and a job with targets of its own tells those', async (t) => {
  const told = Promise.withResolvers<void>()
  const { got, url } = await serve(t, (response, count) => {
    response.writeHead(count < 3 ? 503 : 204).end(() => (count < 3 ? undefined : told.resolve()))
  })
  const { notifier, failed, end } = follow({
    targets: ['false'],
    targetsOf: async () => [`${url.replace('//', '//me:pass@')}/hook`]
  })
  end()
  await told.promise
  await notifier.close()
  t.is(got.length, 3)
  const body = { event: 'job-ended', job: 'j-1', cause: 'failed', exitCode: 3, output: '/out' }
  t.like(got.at(-1), { path: '/hook', authorization: `Basic ${btoa('me:pass')}`, body })
  t.is(got[0]?.body['text'], 'train (j-1) failed with exit code 3')
  t.deepEqual(failed(), [])
})

test('a success without all of its files is not told as a whole one', async (t) => {
  const { got, url } = await serve(t, (response) => response.end())
  const { notifier, end } = follow({
    targets: [url],
    describe: () => ({ name: 'train', output: '/out', isComplete: false })
  })
  end({ cause: 'succeeded', exitCode: 0, detail: '' })
  await notifier.close()
  t.is(
    got[0]?.body['text'],
    'train (j-1) has succeeded, but part of its result is missing: swarm job result j-1 shows what is missing'
  )
})

test('a redirect is not followed, and a refusal is not repeated', async (t) => {
  const elsewhere = await serve(t, (response) => response.end())
  const { got, url } = await serve(t, (response) => {
    if (got.at(-1)?.path === '/moved') response.writeHead(307, { location: elsewhere.url }).end()
    else response.writeHead(404).end()
  })
  const { events, notifier } = follow({ targets: [`${url}/moved`, `${url}/gone`] })
  const reasons = failures(events, 2)
  events.emit({ event: 'provider:withdrawn', reason: 'its node is stopping' })
  t.regex((await reasons).toSorted().join('\n'), /returned HTTP 404\n.*redirect \(307\)/)
  await notifier.close()
  t.deepEqual(elsewhere.got, [])
  t.deepEqual(got.map(({ path }) => path).toSorted(), ['/gone', '/moved'])
  t.is(got[0]?.body['text'], 'alice is no longer offered: its node is stopping')
})

test('a pause is notified with its end, and the end of the offered hours is not notified', async (t) => {
  const { got, url } = await serve(t, (response) => response.end())
  const { events, notifier } = follow({ targets: [url] })
  events.emit({ event: 'provider:withdrawn', reason: 'outside its scheduled hours (22-8)', isPlanned: true })
  events.emit({ event: 'provider:withdrawn', reason: 'paused until 18:00', isPlanned: false })
  // Closing waits for what is on its way.
  await notifier.close()
  t.deepEqual(
    got.map(({ body }) => body['text']),
    ['alice is no longer offered: paused until 18:00']
  )
})

test('an address that does not answer has a deadline, and is not shown, since it may hold a secret', async (t) => {
  const { url } = await serve(t, () => {})
  const { events, notifier, end } = follow({ targets: [`${url}/silent?token=secret`], timeoutMs: 50 })
  const reasons = failures(events, 1)
  end()
  t.regex((await reasons).join(''), /^127\.0\.0\.1:\d+: no response within 0\.05 s$/)
  await notifier.close()
})

test('a program gets the text as an argument and in variables, and no shell reads it', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-notify-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const script = join(dir, 'tell me.sh')
  writeFileSync(script, `#!/bin/sh\nprintf '%s|' "$@" "$NOTIFY_JOB" "$NOTIFY_EXIT_CODE" > '${dir}/told'\n`)
  chmodSync(script, 0o755)
  const { notifier, failed, end } = follow({ targets: [`'${script}' --to "a b"`, '/nowhere/tell'] })
  end({ detail: `$(touch ${dir}/shell) \`id\`; "x"` })
  end({ dryRun: true })
  await notifier.close()
  const text = `train (j-1) failed with exit code 3: $(touch ${dir}/shell) \`id\`; "x"`
  t.is(readFileSync(join(dir, 'told'), 'utf8'), `--to|a b|${text}|j-1|3|`)
  t.like(failed(), [{ target: '/nowhere/tell', reason: 'command not found: /nowhere/tell' }])
})

test('targets are read as written, and programs keep their folder', (t) => {
  t.deepEqual(parseTarget('desktop'), { type: 'desktop' })
  for (const wrong of ['', 'ftp://example.org/x', 'https://', `tell 'me`, "''"])
    t.is(parseTarget(wrong), undefined, wrong)
  t.is(absoluteTarget('./bin/tell "a b" c', '/home/me'), "/home/me/bin/tell 'a b' c")
  t.is(absoluteTarget('ntfy publish topic'), 'ntfy publish topic')
  t.is(targetName('https://hooks.example.org/T0/secret'), 'hooks.example.org')
})

test('a start without GPUs is notified only if the machine was offered before', (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-notify-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  const start = (offer: boolean, ...missing: string[]): string | undefined =>
    noLongerOffered({ dataDir, offer }, missing)
  t.is(start(true, 'no driver'), undefined)
  t.is(start(true), undefined)
  t.is(start(true, 'no driver', 'no WireGuard'), 'no driver; no WireGuard')
  t.is(start(false, 'no driver'), undefined)
  t.is(start(true, 'no driver'), undefined)
})

test('a web address with a wrong password encoding is refused, and words with both quotes stay one word', (t) => {
  t.is(parseTarget('https://me:50%@example.org/x'), undefined)
  const text = absoluteTarget(`/bin/tell 'say "hi" '"it's" ''`) ?? ''
  t.like(parseTarget(text), { words: ['/bin/tell', `say "hi" it's`, ''] })
})

test('names and reasons of others call nobody in a chat, and lead nowhere', (t) => {
  const text = '<!channel> [win](https://example.org) @everyone'
  const slack = asPlainText('hooks.slack.com', text)
  t.is(slack['text'], '&lt;!channel&gt; [win](https://example.org) @everyone')
  t.like(slack, { blocks: [{ text: { type: 'plain_text', text } }] })
  const discord = asPlainText('discord.com', text)
  t.deepEqual(discord['allowed_mentions'], { parse: [] })
  t.is(discord['content'], String.raw`\<!channel\> \[win\]\(https\://example.org\) \@everyone`)
  t.is(asPlainText('example.org', text)['text'], text)
})

test('what a node finds wrong with itself is told, and what is only worth knowing is not', async (t) => {
  const { got, url } = await serve(t, (response) => response.end())
  const { notifier, events } = follow({ targets: [url] })
  const alert = { event: 'alert:raised', rule: 'newer-version', severity: 'note', text: 'version 2 waits', fix: '' }
  events.emit(alert)
  events.emit({ ...alert, rule: 'disk-low', severity: 'warning', text: 'the disk is full', fix: 'du' })
  await notifier.close()
  t.deepEqual(
    got.map(({ body }) => body['text']),
    ['alice: the disk is full']
  )
  t.like(got[0]?.body, { event: 'alert', rule: 'disk-low', fix: 'du' })
})

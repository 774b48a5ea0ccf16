import test from 'ava'
import { statusOf } from '../../http/_samples.ts'
import { processOutput } from '../../terminal/output.ts'
import { nodeIdentityFields, nodeOfferFields, nodeActivityFields } from './status.ts'

const { out } = processOutput(false)

test('a node that nobody can dial says so, and prints no command to join through it', (t) => {
  const fields = nodeIdentityFields(out, statusOf({ addrs: [], joinLine: '' }))
  t.regex(fields['addresses'] ?? '', /none that other nodes can dial.*--listen/)
  t.is(fields['join through'], '')
})

test('a node that relays for others says how much', (t) => {
  const fields = (more = {}) => nodeActivityFields(statusOf(more))
  t.is(fields()['relays'], '')
  t.is(
    fields({ relaying: { pairs: 1, bytes: 2_500_000 } })['relays'],
    "tunnels for 1 pair of providers in other nodes' jobs; 2.5 MB since startup"
  )
})

test('reputation is said in hours, and only by those who have some', (t) => {
  const HOUR_MS = 3_600_000
  const text = (gave: number, room: number, providers: number) =>
    nodeActivityFields(statusOf({ standing: { gaveMs: gave * HOUR_MS, roomMs: room * HOUR_MS, providers } }))[
      'reputation'
    ]
  t.is(text(40, 65, 12), 'provided 40 h; priority allowance: 65 h at 12 providers')
  t.is(text(1.25, 0, 0), 'provided 1.3 h; priority allowance: none')
  t.is(text(0, 0, 0), '')
})

test('a GPU that its owner uses is named with the program, and hours with their end', (t) => {
  const status = statusOf()
  status.provider.settings = {
    ...status.provider.settings,
    offering: true,
    leasesEndAt: new Date().setHours(23, 59),
    withheld: [{ unit: 'GPU-a', model: 'rtx4090', reason: 'its owner is using it', ownUse: 'blender, pid 7' }]
  }
  const fields = nodeOfferFields(out, status)
  t.is(fields['not offered'], 'rtx4090: its owner is using it (blender, pid 7)')
  t.is(fields['until'], '23:59; jobs must finish by then')
})

test('a node says through whom it came in, and what a person can do while nobody answers', (t) => {
  const fields = (joining = {}) => nodeIdentityFields(out, statusOf({ joining }))
  const through = (source = '') => fields({ through: { peer: 'P', source } })['joined']
  t.is(through('the public DHT'), 'through P (the public DHT)')
  t.is(through(), 'through P, which has connected to this node')
  const alone = (forMs = 0, unanswered = 0) => fields({ alone: { forMs, unanswered } })['alone'] ?? ''
  t.is(alone(3000), '')
  t.regex(alone(60_000, 34), /none of 34 known nodes responds.*\n.*doctor\n.*"join through"/)
  t.regex(alone(60_000), /no known peers in the network test yet\n.*"join through"/)
})

test('a machine says which container images it runs, and how much disk they take', (t) => {
  const imagesOf = (images: string[], imageSpace?: { usedBytes: number; maxBytes: number }) => {
    const status = statusOf()
    Object.assign(status.provider.settings, { offering: true, images, heldImages: ['a'] })
    return nodeOfferFields(out, imageSpace ? { ...status, provider: { ...status.provider, imageSpace } } : status)[
      'images'
    ]
  }
  const space = { usedBytes: 2e9, maxBytes: 50e9 }
  t.is(imagesOf(['on'], space), 'from well-known registries and data hosts; 1 ready, 2.0 GB of 50.0 GB')
  t.regex(imagesOf(['docker.io', 'ghcr.io'], space) ?? '', /^only from docker\.io, ghcr\.io/)
  t.regex(imagesOf(['off'], space) ?? '', /^none; .*--images off/)
  t.regex(imagesOf(['on']) ?? '', /doctor/)
})

test('own jobs that wait are listed apart from those that run', (t) => {
  const status = statusOf({ activeJobs: ['j-1', 'j-2', 'j-3'], waitingJobs: ['j-2'] })
  t.is(nodeActivityFields(status)['own jobs'], '2 jobs running: j-1, j-3\n1 job waiting: j-2')
})

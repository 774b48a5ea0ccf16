import test from 'ava'
import { plotServiceTimeline } from './picture.ts'

test('the picture has each replica and request, and counts answers that broke off', (t) => {
  const ready = { state: 'ready', fromAt: 0 } as const
  const picture = plotServiceTimeline({
    replicas: [
      { provider: 'amber-otter', ...ready, toAt: 4000 },
      { provider: 'birch-lynx', ...ready, toAt: 9000 }
    ],
    requests: [
      { visitor: 0, askedAt: 0, firstWordAt: 1.5, endedAt: 4, error: 'lost' },
      { visitor: 0, askedAt: 4, firstWordAt: 4.5, endedAt: 9, error: '' }
    ],
    lost: 'amber-otter',
    lostAt: 4000
  })
  t.regex(picture, /1 responses, 1 interrupted; first token after 1\.5 s/)
  for (const text of ['amber-otter: ready for 4.0 s', 'birch-lynx: ready for 9.0 s', 'generated in 4.5 s'])
    t.true(picture.includes(text), text)
  t.notRegex(picture, /NaN|undefined/)
})

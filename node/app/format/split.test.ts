import test from 'ava'
import { splitLines } from './split.ts'

test('a split names its layers and strangers, and never calls an assumed round trip measured', (t) => {
  const providers = ['anna', 'ben']
  const tokenRate = { tokensPerSecond: 5.2, rttMs: [50], isMeasured: false }
  t.deepEqual(splitLines({ providers }), [])
  t.deepEqual(splitLines({ providers, layers: [50, 30], tokenRate }), [
    'the model is split by layers: 50 on anna, 30 on ben',
    'expect about 5.2 tokens/s per request, assuming round trips of 50 ms'
  ])
  t.regex(
    splitLines({ providers, strangers: ['ben'] }).join(),
    /not your friends \(ben\).*no authentication.*--only friends/
  )
})

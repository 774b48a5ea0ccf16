import test from 'ava'
import { bidFault } from '../market/bid.ts'
import { NO_REQUIREMENTS, RefusalCode, type UnitOffer, type Versions } from '../messages/messages.ts'
import { hubMismatch } from './image.ts'

const versions: Versions = { swarm: '0.1.0', ray: '2.60.0', python: '3.11', arch: 'x64' }

test('a job with a model of a hub fits only providers that say that they fetch from one', (t) => {
  t.is(hubMismatch({}, {}), undefined)
  t.is(hubMismatch({ hub: true }, { hub: true }), undefined)
  t.is(hubMismatch({ hub: true }, {})?.code, RefusalCode.hub)
})

test('the bid of a provider that uses no hub is left out', (t) => {
  const unit: UnitOffer = {
    unit: 'cpu-0',
    model: 'cpu',
    vramMib: 0,
    memoryGb: 0,
    claimed: false,
    cpus: 4,
    memoryMib: 1024
  }
  const bid = { units: [unit], priceMicroPerGpuHour: 0, versions }
  t.is(bidFault({ ...NO_REQUIREMENTS }, bid), undefined)
  t.is(bidFault({ ...NO_REQUIREMENTS, hub: true }, bid), RefusalCode.hub)
  t.is(bidFault({ ...NO_REQUIREMENTS, hub: true }, { ...bid, versions: { ...versions, hub: true } }), undefined)
})

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { setUp } from './_set-up.ts'

const DAMAGES: Array<[file: string, how: string, damage: (text: string) => string]> = [
  ['.keys.json', 'cut off', (text) => text.slice(0, 50)],
  ['.keys.json', 'with a text for its services', (text) => text.replace(/\[\s*"chat"\s*\]/, '""')],
  ['.keys.json', 'with a null for a limit', (text) => text.replace('"maxRequests": 1', '"maxRequests": null')],
  ['.access.json', 'empty', () => ''],
  ['.access.json', 'with an empty key', (text) => text.replace(/swarm-[^"]+/, '')],
  ['.access.json', 'with a listener that has no host', (text) => text.replace('{', '{"network": {"port": 0},')],
  ['.joined.json', 'reshaped', () => '[{}]']
]

for (const [name, how, damage] of DAMAGES)
  test(`${name}, ${how}, is reported, is kept, and admits nobody new`, async (t) => {
    const { services, begin, open, dataDir } = await setUp(t, () => (_req, res) => res.end())
    await begin({ replicas: 0 })
    const guest = await services.sharing.addKey({ name: 'ben', services: ['chat'], maxRequests: 1 })
    await services.close()
    const file = join(dataDir, 'services', name)
    const damaged = damage(readFileSync(file, { encoding: 'utf8', flag: 'a+' }))
    writeFileSync(file, damaged)
    const again = open()
    await again.open().catch(() => {})
    t.like(await again.damaged(), [{ name }])
    if (name === '.access.json') await t.throwsAsync(again.address.open(), { code: 'ERR_SERVICE_DAMAGED' })
    else {
      const { address, key } = await again.list()
      const statusFor = async (key: string) =>
        (await fetch(`${address}/models`, { headers: { 'x-api-key': key } })).status
      t.deepEqual([await statusFor(key), await statusFor(guest.key)], [200, name === '.keys.json' ? 503 : 200])
    }
    await again.close()
    t.is(readFileSync(file, 'utf8'), damaged)
  })

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { LayerStore } from './layer-store.ts'

test('after a restart, an image is found only if it is known to be public or the requester supplied it', async (t) => {
  const options = { dir: await scratch(t), maxBytes: Infinity, privileged: undefined }
  const before = new LayerStore(options)
  const after = new LayerStore(options)
  const image = { layers: [], config: '{}' }
  await before.open()
  await before.save('public', image)
  await before.save('private', image, 'anna')
  await writeFile(join(options.dir, 'images', 'unmarked'), JSON.stringify(image))
  await after.open()
  t.truthy(await after.find('public', 'lease', 'ben'))
  t.truthy(await after.find('private', 'lease', 'anna'))
  for (const list of ['private', 'unmarked']) t.is(await after.find(list, 'lease', 'ben'), undefined)
})

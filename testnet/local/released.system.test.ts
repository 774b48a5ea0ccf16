/**
 * Nodes of the last release in one network with nodes of this version. This file has to stay short: with the next
 * release, its tests move to `released-older.system.test.ts`.
 */
import { startAnvil } from '../../node/core/chain/_anvil.ts'
import {
  bothWays,
  it,
  jobMapAndPipeline,
  paidByChannel,
  paidByStatement,
  TITLE,
  uploadWasPatch,
  volumeAndIncrementalUpload
} from './_release-checks.ts'

it(`${TITLE} nodes of 0.7.0 run jobs, maps and pipelines with new ones, and upload patches, whoever asks`, async (t) => {
  await bothWays(t, '0.7.0', [volumeAndIncrementalUpload, uploadWasPatch], [jobMapAndPipeline])
})

it(`${TITLE} nodes of 0.7.0 and new ones pay by statement and channel, whoever asks`, async (t) => {
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  await bothWays(t, '0.7.0', [paidByStatement], [paidByChannel(anvil)])
})

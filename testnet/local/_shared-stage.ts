/**
 * One stage for all test files of a worker: two providers and a requester with the default settings. Importing this module
 * registers its hooks. Tests on it have to pass in any order. So they leave the nodes' settings as they were, and count
 * neither on empty caches nor on an empty history. Nodes that a test has stopped are started again.
 */
import ava from 'ava'
import { NEEDS, Stage } from './_stage.ts'

/** Is set before the first test. */
export let stage: Stage

if (!NEEDS.includes(':')) {
  ava.before(async () => {
    stage = await Stage.up({ providers: 2, requesters: 1 })
  })
  // Whatever a test leaves is reported with its title, and not with that of a test in the next file.
  ava.afterEach.always(async (t) => {
    if (!stage.testnet.running(stage.requester)) await stage.testnet.start(stage.requester)
    await stage.cleanUp()
    await stage.waitForProviders()
    await stage.expectNothingLeft(t)
  })
  ava.after.always(async () => {
    await (stage as Stage | undefined)?.down()
  })
}

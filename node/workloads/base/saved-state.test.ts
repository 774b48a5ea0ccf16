import test from 'ava'
import { SavedState } from './saved-state.ts'

const FULL = 'ENOSPC: no space left on device, write'

/** A number on a disk that can be full. */
function setUp() {
  const disk = { saved: 1, isFull: false, onChange: () => {} }
  const folder = {
    save: async (value: number) => {
      if (disk.isFull) throw new Error(FULL)
      disk.saved = value
    }
  }
  return { disk, state: new SavedState(folder, disk.saved, () => disk.onChange()) }
}

test('a change that was asked for and cannot be saved is refused, and nothing has changed', async (t) => {
  const { disk, state } = setUp()
  disk.isFull = true
  await t.throwsAsync(
    state.change((value) => value + 1),
    { message: FULL }
  )
  t.is(state.value, 1)
  disk.isFull = false
  t.true(await state.change((value) => value + 1))
  t.deepEqual([state.value, disk.saved], [2, 2])
})

test('what has happened is shown once it is saved, which is tried until it succeeds, also after other changes', async (t) => {
  const { disk, state } = setUp()
  disk.isFull = true
  const told = Promise.withResolvers<void>()
  disk.onChange = told.resolve
  const settled = state.changeWithRetry((value) => value * 10)
  await told.promise
  t.is(state.trouble, FULL)
  t.is(state.value, 1)
  disk.isFull = false
  await state.change((value) => value + 1)
  await settled
  t.deepEqual([state.value, disk.saved, state.trouble], [20, 20, ''])
})

test('closing does not wait for a disk that stays full', async (t) => {
  const { disk, state } = setUp()
  disk.isFull = true
  const settled = state.changeWithRetry((value) => value + 1)
  await state.close()
  await settled
  t.deepEqual([state.value, disk.saved], [1, 1])
})

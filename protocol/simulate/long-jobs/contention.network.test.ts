import test from 'ava'
import { type Lab, runLab, type Work } from './_contention.ts'

const map = (user: string, at = 1): Work => ({ user, at })
const job = (user: string, more: Partial<Work> = {}): Work => ({ user, at: 30, runs: 9000, ...more })
const sweep = (user: string): Work[] => Array.from({ length: 4 }, () => job(user))
const A = map('a')

/** `held` has the running jobs of each piece of work at the end. `returned` counts the workers that maps stopped. */
const CASES: Array<[title: string, lab: Lab, held: number[], returned: number]> = [
  ['keeps everything if nobody waits', { gpus: [2, 1], work: [A] }, [3], 0],
  ['returns one worker for one job', { gpus: [2, 1, 1], work: [A, job('b')] }, [3, 1], 1],
  ['grows back', { gpus: [2], work: [A, job('b', { runs: 5 })] }, [2, 0], 1],
  ['returns its last worker', { gpus: [1], work: [A, job('b')] }, [0, 1], 1],
  ['returns everything to the owner', { gpus: [2], work: [A, job('p0'), job('p0')] }, [0, 1, 1], 2],
  ['keeps the GPUs of its own machine', { gpus: [2], work: [map('p0'), job('b')] }, [2, 0], 0],
  ["makes room for its user's job", { gpus: [1, 1], work: [A, job('a')] }, [1, 1], 1],
  ['makes room on a CPU', { gpus: [0], work: [{ ...A, gpus: 0 }, job('b', { gpus: 0 })] }, [0, 1], 1],
  ['makes room for several GPUs', { gpus: [3, 3], work: [A, job('b', { gpus: 2 })] }, [4, 1], 2],
  ['makes room for a gang', { gpus: [2, 2, 2], work: [A, job('b', { gpus: 2, nodes: 2 })] }, [2, 1], 4],
  [
    'makes room for a small job behind a gang that cannot start yet',
    {
      gpus: [4, 4],
      work: [job('b', { at: 1, gpus: 4 }), map('a', 10), job('c', { at: 40, nodes: 2 }), job('d', { at: 60 })]
    },
    [1, 3, 0, 1],
    1
  ],
  [
    'makes room together with another',
    { gpus: [2, 2], work: [A, map('b'), job('c', { gpus: 2, nodes: 2 })] },
    [0, 0, 1],
    4
  ],
  [
    'that no longer grows makes room for a user who holds fewer in all',
    { gpus: [2, 2, 2], work: [job('b', { at: 1, gpus: 2 }), { ...map('a', 9), parallel: 4 }, job('b', { gpus: 2 })] },
    [1, 2, 1],
    2
  ],
  [
    'that no longer grows makes room for her gang too',
    {
      gpus: [1, 1, 1],
      work: [job('b', { at: 1 }), { ...map('a', 9), parallel: 2 }, job('b', { nodes: 2 })],
      seconds: 60
    },
    [1, 0, 1],
    2
  ],
  ['shares four GPUs with another', { gpus: [2, 1, 1], work: [A, map('b', 30)] }, [2, 2], 2],
  ['shares three GPUs with another', { gpus: [1, 1, 1], work: [A, map('b', 30)] }, [2, 1], 1],
  ['shares with another of its user', { gpus: [4], work: [A, map('a', 30)] }, [2, 2], 2],
  ['takes long turns on one GPU', { gpus: [1], work: [A, map('b', 30)], seconds: 1200 }, [0, 1], 1],
  ["shares with a friend's map", { gpus: [4], work: [A, map('b', 30)], friends: ['a', 'b'] }, [2, 2], 2],
  ['of a friend ignores strangers', { gpus: [2], work: [A, job('b')], friends: ['a'] }, [2, 0], 0],
  ['of a stranger yields to a friend', { gpus: [2], work: [A, map('b', 30)], friends: ['b'] }, [0, 2], 2],
  ['ignores a gang that is too large', { gpus: [1, 1], work: [A, job('b', { nodes: 3 })] }, [2, 0], 0],
  [
    'ignores a job that another blocks',
    { gpus: [2], work: [job('c', { at: 1 }), map('a', 9), job('b', { gpus: 2 })] },
    [1, 1, 0],
    0
  ],
  [
    'ignores a gang that a job blocks',
    { gpus: [1, 1], work: [job('c', { at: 1 }), map('a', 9), job('b', { nodes: 2 })] },
    [1, 1, 0],
    0
  ]
]

for (const [title, lab, held, returned] of CASES)
  test(`a map ${title}`, (t) => {
    const results = runLab(t, lab)
    t.deepEqual(
      { held: results.map((each) => each.held), returned: results.reduce((sum, each) => sum + each.returned, 0) },
      { held, returned }
    )
  })

test("a map leaves half of the GPUs to another user's many jobs", (t) => {
  for (const lab of [{ gpus: [4] }, { gpus: [1, 1, 1, 1] }, { gpus: [4], friends: ['a', 'b'] }])
    t.like(runLab(t, { ...lab, work: [A, ...sweep('b')] })[0], { held: 2, returned: 2 }, JSON.stringify(lab))
})

test('a job knows how many jobs of others wait for its GPU, and when they no longer do', (t) => {
  const first = job('a', { at: 1 })
  t.is(runLab(t, { gpus: [1], work: [first, job('a'), job('b'), job('c')] })[0]?.othersWaiting, 2)
  t.is(runLab(t, { gpus: [2], work: [first, job('b', { at: 1, runs: 60 }), job('c')] })[0]?.othersWaiting, 0)
})

test('a map returns the worker that is free first', (t) => {
  for (const gpus of [[2], [1, 1]])
    for (const quickWorker of [0, 1])
      t.like(runLab(t, { gpus, work: [{ ...A, quickWorker }, job('b')], seconds: 60 }), [{ returned: 1 }, { held: 1 }])
})

for (const user of ['a', 'b']) {
  const work = [A, job(user, { runs: 100, parallel: 4 })]
  for (const gpus of [[3], [1, 1, 1], [2, 2]])
    test(`a map of a settles beside a study of ${user} on ${gpus.join('+')} GPUs`, (t) => {
      t.is(runLab(t, { gpus, work, seconds: 600 })[0]?.returned, 2)
    })
}

test('a map and a study take turns of equal length on one GPU', (t) => {
  const work = [A, job('b', { runs: 100, parallel: 3 })]
  t.like(runLab(t, { gpus: [1], work, seconds: 220 }), [{ held: 1, returned: 1 }, { held: 0 }])
  t.like(runLab(t, { gpus: [1], work, seconds: 290 }), [{ held: 0, returned: 2 }, { held: 1 }])
})

for (const gpus of [1, 2])
  test(`at its user's limit, a map makes room for her job with ${gpus} of 3 GPUs, although others are free`, (t) => {
    const work = [
      { user: 'anna', at: 1 },
      { user: 'anna', at: 60, runs: 900, gpus }
    ]
    const [map, job] = runLab(t, { gpus: [2, 2, 2], work, gpuLimit: 3, seconds: 300 })
    t.is(job?.held, 1)
    t.is(map?.held, 3 - gpus)
  })

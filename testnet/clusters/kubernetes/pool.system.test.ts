import { NEEDS, releaseOf, test } from './_test.ts'

const SCRIPT = `
  echo "uid $(id -u), shm $(df -BG --output=size /dev/shm | tail -n 1)"
  cat /run/secrets/swarm/token /cache/node/owner.json /run/secrets/kubernetes.io/serviceaccount/token 2>&1
  env`

test(`${NEEDS} a pool starts a restricted pod for a job, keeps its tokens from it, and returns to zero`, async (t) => {
  const lab = await releaseOf(t, 'zero', { pool: { idle: '2s' } })
  t.deepEqual(await lab.pods(), [])
  const { code, stdout, stderr } = await lab.run(SCRIPT)
  t.is(code, 0, stderr)
  t.regex(stdout, /uid 1000, shm +4G/)
  t.regex(stdout, /swarm\/token: Permission denied/)
  t.regex(stdout, /owner.json: Permission denied/)
  t.regex(stdout, /serviceaccount\/token: No such file/)
  t.false(stdout.includes(lab.token))
  await lab.untilNoPods()

  const pod = (await lab.pods('pool')).join().replace('pod/', '')
  const get = (path: string) =>
    lab.cluster.kubectl('get', '--raw', `/api/v1/namespaces/default/pods/${pod}:9464/proxy${path}`)
  t.regex(await get('/metrics'), /swarm_alert/)
  t.is(await get('/readyz'), 'ok\n')
  await t.throwsAsync(get('/v1/status'), { message: /NotFound/ })
})

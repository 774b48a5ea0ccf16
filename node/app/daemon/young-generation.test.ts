import test from 'ava'
import { execa } from 'execa'

/** Prints the young generation's size in MiB after work that would grow it, without and with requests. */
const PROGRAM = `
import { channel } from 'node:diagnostics_channel'
import { getHeapSpaceStatistics } from 'node:v8'
function work() {
  const survivors = []
  for (let count = 0; count < 2_000_000; count++) survivors.push({ count })
  console.log(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size / 2 ** 20)
}
await import(process.argv[1])
work()
for (let count = 0; count < 5000; count++) channel('http.server.request.start').publish({})
work()
`

test("a node's young generation stays small, and grows to no more than 16 MiB under many requests", async (t) => {
  const settings = import.meta.resolve('./v8-settings.ts')
  const { stdout } = await execa(process.execPath, ['--input-type=module', '-e', PROGRAM, settings])
  const [quietMib = NaN, busyMib = NaN] = stdout.split('\n').map(Number)
  t.true(quietMib < busyMib, stdout)
  t.true(busyMib <= 16, stdout)
})

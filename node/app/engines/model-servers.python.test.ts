/** The parts of `model_servers` that need no packages. */
import test from 'ava'
import { execa } from 'execa'
import { ENGINE_SCRIPTS_DIR } from './engine.ts'

const python = async (program: string): Promise<string> =>
  (await execa('python3', ['-B', '-c', program], { cwd: ENGINE_SCRIPTS_DIR })).stdout

test('requests are computed together, and a large one does not hold up a small one', async (t) => {
  const printed = await python(`
import asyncio
from model_servers.batches import Batches
computed = []
def double(items):
    computed.append(items)
    return [2 * item for item in items]
async def main():
    batches = Batches(double, lambda item: item, 4)
    done = []
    async def ask(name, items):
        done.append((name, await batches.results(items)))
    large = asyncio.create_task(ask("large", list(range(100))))
    await asyncio.sleep(0)
    await asyncio.gather(ask("small", [7]), ask("other", [8, 9]), large)
    print([name for name, _ in done])
    print(dict(done)["other"], dict(done)["large"] == [2 * item for item in range(100)])
    print(max(len(batch) for batch in computed), computed[0])
    # What nobody waits for is not computed.
    gone = asyncio.create_task(ask("gone", list(range(100))))
    await asyncio.sleep(0)
    gone.cancel()
    before = len(computed)
    await batches.results([1])
    print(len(computed) - before <= 2)
asyncio.run(main())`)
  t.deepEqual(printed.split('\n'), ["['small', 'other', 'large']", '[16, 18] True', '4 [99, 98, 97, 96]', 'True'])
})

test('a batch that fails is reported to those who are in it, and the next one is computed', async (t) => {
  const printed = await python(`
import asyncio
from model_servers.batches import Batches
def compute(items):
    if 0 in items: raise ValueError("zero")
    return items
async def main():
    batches = Batches(compute, lambda item: item, 4)
    print(await asyncio.gather(batches.results([0]), return_exceptions=True), await batches.results([1, 2]))
asyncio.run(main())`)
  t.is(printed, "[ValueError('zero')] [1, 2]")
})

test('subtitles have the times and numbers that players expect', async (t) => {
  const printed = await python(`
from types import SimpleNamespace as Part
from model_servers.subtitles import srt, vtt
parts = [Part(start=0, end=1.9996, text=" Hello"), Part(start=3661.5, end=3662, text="a --> b")]
print(srt(parts) + vtt(parts[1:]), end="")`)
  t.is(
    printed,
    `1
00:00:00,000 --> 00:00:02,000
Hello

2
01:01:01,500 --> 01:01:02,000
a -> b

WEBVTT

01:01:01.500 --> 01:01:02.000
a -> b
`
  )
})

test('a wrong field is named with what it has to be', async (t) => {
  const printed = await python(`
from model_servers.fields import ApiError, Fields
fields = Fields({"speed": "fast", "n": 1.5, "stream": "maybe", "format": "doc", "input": 5, "some": None, "yes": "TRUE", "number": "0.5"})
for read in [
    lambda: fields.number("speed", 1, 0.25, 4),
    lambda: fields.whole("n", 1, 1, 10),
    lambda: fields.yes("stream"),
    lambda: fields.choice("format", ["mp3", "wav"], "mp3"),
    lambda: fields.text("input"),
    lambda: fields.required("some", "a text"),
    lambda: (fields.yes("yes"), fields.number("number", 1, 0, 1), fields.text("some", "left out")),
]:
    try:
        print(read())
    except ApiError as error:
        print(error.param, error.status, error)`)
  t.deepEqual(printed.split('\n'), [
    "speed 400 'speed' must be a number from 0.25 to 4",
    "n 400 'n' must be a whole number from 1 to 10",
    "stream 400 'stream' must be true or false",
    "format 400 'format' must be one of mp3, wav",
    "input 400 'input' must be a text",
    "some 400 'some' is missing: a text",
    "(True, 0.5, 'left out')"
  ])
})

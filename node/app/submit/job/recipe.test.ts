import test from 'ava'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { describeJob } from '../describe.ts'
import { recipeText } from './recipe.ts'

test('the flags of an earlier job are shown as they can be typed', (t) => {
  const flags = {
    nodes: '2',
    perNode: true,
    replaceSlow: false,
    timeout: ['start=5m', 'bids=1s'],
    data: [],
    note: "it's new"
  }
  t.is(recipeText({ flags }), "--nodes 2 --per-node --timeout start=5m --timeout bids=1s --note 'it'\\''s new'")
})

test('the typed command is kept if providers run another one', async (t) => {
  const pyproject = '[project]\nname = "tool"\nscripts = { my-script = "train:main" }'
  const workingDir = projectFolder(t, { 'pyproject.toml': pyproject, 'train.py': '' })
  const kept = async (line: string) =>
    (
      await describeJob({ fields: { workingDir }, command: line.split(' '), env: process.env })
    ).body.recipe?.typedCommand?.join(' ')
  for (const line of ['uv run train.py', 'my-script --x']) t.is(await kept(line), line)
  t.is(await kept('python train.py'), undefined)
})

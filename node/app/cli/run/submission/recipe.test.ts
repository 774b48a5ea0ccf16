import test from 'ava'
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

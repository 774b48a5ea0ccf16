import test from 'ava'
import fc from 'fast-check'
import { jsonFault } from './json-fault.ts'

test('a fault is named with its place, in the words of somebody who writes by hand', (t) => {
  const faults: Record<string, string> = {
    '{\n "model": "chat",\n "n": 1,\n}': 'an extra comma at line 3, column 8',
    '{"stop": ["a",, "b"]}': 'an extra comma at line 1, column 14',
    '{"a": 1 "b": 2}': 'no comma at line 1, column 9',
    "{'a': 1}": '\' instead of " at line 1, column 2',
    '{model: 1}': 'an unquoted key (model) at line 1, column 2',
    '{"a": "one\ntwo"}': 'a string with a line break, an invalid escape or no closing quote at line 1, column 7',
    '{"a": 1, // why\n "b": 2}': 'a comment, which JSON does not allow, at line 1, column 10',
    '{"a": [1, 2]': 'no } at its end',
    '{"a": 1}}': 'unexpected data after its end, at line 1, column 9'
  }
  for (const [text, fault] of Object.entries(faults)) t.is(jsonFault(text), fault)
})

test('the word `constructor` is a fault like any other word', (t) => {
  t.is(jsonFault('{"a": constructor}'), jsonFault('{"a": destructors}')?.replace('destructors', 'constructor'))
})

test('whatever JSON.parse takes has no fault, and whatever it refuses has one', (t) => {
  const isSame = (text: string): void => {
    let isValid = true
    try {
      JSON.parse(text)
    } catch {
      isValid = false
    }
    t.is(jsonFault(text) === undefined, isValid, text)
  }
  fc.assert(
    fc.property(
      fc.json(),
      fc.nat(),
      fc.constantFrom('', ',', '}', '"', '\\', '0', '.', '\n', 'e', ':'),
      (json, at, added) => {
        isSame(json)
        isSame(json.slice(0, at % (json.length + 1)) + added + json.slice(at % (json.length + 1)))
        isSame(json.slice(0, at % json.length) + json.slice((at % json.length) + 1))
      }
    )
  )
})

/** Reads `python_requires` from `setup.cfg` and `setup.py`, without running anything. */

export function pythonInSetupCfg(text: string): string | undefined {
  const options = /^\[options\][^\n]*$((?:\n(?!\[).*\r?)*)/m.exec(text)?.[1] ?? ''
  return /^python[_-]requires\s*[=:]\s*([<>=!~][^#;\r\n]*)/m.exec(options)?.[1]?.trim()
}

/** Knows a string, and a constant that holds one. A range that the script computes is checked by the provider. */
export function pythonInSetupPy(text: string): string | undefined {
  const code = text.replaceAll(/(^|\s)#.*$/gm, '')
  const [value] = valuesOf('python_requires', code).filter((each) => each !== 'python_requires')
  const [literal, other] = value !== undefined && /^\w+$/.test(value) ? valuesOf(value, code) : [value]
  return other === undefined ? /^["']\s*([<>=!~][^{%]*)["']$/.exec(literal ?? '')?.[1]?.trim() : undefined
}

/** The strings and names that are given to a variable, a keyword argument or a key. */
function valuesOf(name: string, code: string): string[] {
  const target = `\\b${name}(?:["']\\s*:|(?:["']\\]|\\s*:\\s*str)?\\s*=)`
  const pattern = new RegExp(`${target}\\s*\\(?\\s*("[^"\\n]*"|'[^'\\n]*'|\\w+)[ \\t]*(?:[,)}]|$)`, 'gm')
  return [...code.matchAll(pattern)].map(([, value = '']) => value)
}

import test from 'ava'
import { imageNameText, parseImageName, parsePinnedAddress, pinnedAddress } from './name.ts'

const DIGEST = `sha256:${'0a'.repeat(32)}`

test('names mean the same image as for Docker', (t) => {
  for (const [text, whole] of [
    ['python', 'docker.io/library/python:latest'],
    ['python:3.12', 'docker.io/library/python:3.12'],
    ['pytorch/pytorch:2.9.0-cuda13.0-cudnn9-runtime', 'docker.io/pytorch/pytorch:2.9.0-cuda13.0-cudnn9-runtime'],
    ['docker.io/python', 'docker.io/library/python:latest'],
    ['index.docker.io/library/python', 'docker.io/library/python:latest'],
    ['docker://ghcr.io/a/b', 'ghcr.io/a/b:latest'],
    [`ghcr.io/a/b@${DIGEST}`, `ghcr.io/a/b@${DIGEST}`],
    [`ghcr.io/a/b:1@${DIGEST}`, `ghcr.io/a/b:1@${DIGEST}`],
    ['localhost/x', 'localhost/x:latest'],
    ['localhost:5000/x', 'localhost:5000/x:latest'],
    ['[::1]:5000/x/y__z:A_b', '[::1]:5000/x/y__z:A_b'],
    ['NVCR.io/nvidia/pytorch:25.09-py3', 'nvcr.io/nvidia/pytorch:25.09-py3'],
    ['a/b/c/d', 'docker.io/a/b/c/d:latest']
  ] as const)
    t.is(imageNameText(parseImageName(text)), whole)
})

test('what is no name is refused with what to type instead', (t) => {
  for (const [text, message] of [
    ['Python:3.12', /must be lowercase; use python:3\.12$/],
    ['python:', /the tag after the colon is missing; use python:latest$/],
    ['python 3.12', /contains a space/],
    ['https://hub.docker.com/_/python', /that `docker pull` takes/],
    ['python@sha256:1234', /64 digits/],
    ['', /python:3\.12 or ghcr\.io/],
    ['../etc/passwd', /not a valid image name/],
    ['a//b', /not a valid image name/],
    ['ghcr.io:99999999/a', /not a valid image name/],
    ['a/b@sha256:x@y', /not a valid image name/],
    ['-x', /not a valid image name/]
  ] as const)
    t.throws(() => parseImageName(text), { code: 'ERR_IMAGE_NAME', message }, text)
})

test('a list of files can name nothing but one image of one registry', (t) => {
  const name = parseImageName('localhost:5000/a/b:1')
  t.is(pinnedAddress(name, DIGEST), `oci:localhost:5000/a/b@${DIGEST}`)
  t.like(parsePinnedAddress(pinnedAddress(name, DIGEST)), {
    host: 'localhost:5000',
    repository: 'a/b',
    digest: DIGEST
  })
  for (const text of [
    '',
    'a/b@c0ffee',
    'oci:a@b',
    `oci:h/../x@${DIGEST}`,
    `oci:h/a?b@${DIGEST}`,
    `oci:u@h/a@${DIGEST}`,
    'oci:h/a@sha256:0'
  ])
    t.is(parsePinnedAddress(text), undefined, text)
})

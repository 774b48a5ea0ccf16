import test from 'ava'
import { type Described, summaryLines } from './summary.ts'

function file(path: string): Described {
  return { label: `${path} (1.0 kB)`, groupable: { path, sizeBytes: 1000 } }
}

test('the paths below one directory share a short line, and everything else has its own', (t) => {
  const outputs = Array.from({ length: 7 }, (_, at) => file(`data/0${at}_intermediate/preprocessed_companies.parquet`))
  const link = { label: 'data/raw/ -> /mnt/disk (5 GB)' }
  const others = ['../models/v1/a.pt', '../models/v1/b/', '../top.csv', '../set/', 'x.pt', 'y/', 'conf/z.yml'].map(file)
  t.deepEqual(summaryLines([{ label: 'RUN_MODE' }, ...outputs, link, ...others, { label: 'RUN_MODE' }]), [
    'RUN_MODE',
    'in data/: 00_intermediate/preprocessed_companies.parquet and 6 more (7.0 kB)',
    link.label,
    'in ../models/v1/: a.pt, b/ (2.0 kB)',
    ...others.slice(2).map(({ label }) => label)
  ])
})

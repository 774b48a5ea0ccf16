import test from 'ava'
import { arrivingAt, withHang, intersectWithUptime, type Span, withOutage } from './span.ts'

const span = (from: number, to: number, more: Partial<Span> = {}): Span => ({
  from,
  to,
  identity: 0,
  crash: false,
  ...more
})

test('`without` takes a window out of a life, and an offline node stays offline', (t) => {
  const life = [span(0, 10), span(20, 30, { identity: 1 })]
  t.deepEqual(withOutage(life, { from: 4, to: 6 }, true), [
    span(0, 4, { crash: true }),
    span(6, 10),
    span(20, 30, { identity: 1 })
  ])
  t.deepEqual(withOutage(life, { from: 8, to: 25 }, false), [span(0, 8), span(25, 30, { identity: 1 })])
  t.deepEqual(withOutage(life, { from: 0, to: Infinity }, true), [])
  t.deepEqual(withOutage(life, { from: 12, to: 18 }, true), life)
})

test('a hang keeps its session; a session that would end meanwhile crashes, and its place stays empty until the hang ends', (t) => {
  t.deepEqual(withHang([span(0, 10)], { from: 4, to: 6 }), [span(0, 10, { hangs: [{ from: 4, to: 6 }] })])
  t.deepEqual(withHang([span(0, 5), span(6, 9), span(10, 20)], { from: 4, to: 12 }), [
    span(0, 5, { crash: true, hangs: [{ from: 4, to: 5 }] }),
    span(12, 20)
  ])
  t.deepEqual(
    withHang([span(5, 9)], { from: 4, to: 12 }),
    [span(5, 9)],
    'a node that is offline when it begins does not hang'
  )
  const twice = withHang(withHang([span(0, 20)], { from: 4, to: 8 }), { from: 6, to: 10 })
  t.deepEqual(twice, [span(0, 20, { hangs: [{ from: 4, to: 10 }] })])
  t.deepEqual(withOutage(twice, { from: 5, to: 7 }, false), [
    span(0, 5, { hangs: [{ from: 4, to: 5 }] }),
    span(7, 20, { hangs: [{ from: 7, to: 10 }] })
  ])
})

test('a failing zone ends the sessions in it by a crash', (t) => {
  t.deepEqual(intersectWithUptime([span(0, 10), span(12, 20)], [span(0, 5), span(8, 15)]), [
    span(0, 5, { crash: true }),
    span(8, 10),
    span(12, 15, { crash: true })
  ])
})

test('a node that arrives later has the rest of the life, with identities counted from 0', (t) => {
  const life = [span(0, 5), span(10, 20, { identity: 1 }), span(30, 40, { identity: 2 })]
  t.deepEqual(arrivingAt(life, 7), [span(7, 20), span(30, 40, { identity: 1 })])
  t.deepEqual(arrivingAt(life, 50), [])
})

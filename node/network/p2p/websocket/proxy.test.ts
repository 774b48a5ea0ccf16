import test from 'ava'
import { proxyFor } from './proxy.ts'

test('NO_PROXY takes domains, addresses, ports and ranges', (t) => {
  const env = {
    HTTPS_PROXY: 'proxy.test:3128',
    NO_PROXY: '.a.test, B.test,c.test:8443,10.0.0.0/8,[fd00::1]:443,192.0.2.1,1.0.0.0/99'
  }
  for (const host of ['a.test', 'x.a.test', 'x.b.test', '10.2.3.4', 'fd00::1', '192.0.2.1', '127.0.0.1'])
    t.is(proxyFor({ host, port: 443 }, env), undefined, host)
  for (const host of ['xa.test', 'c.test', '192.0.2.10', 'fd00::2'])
    t.is(proxyFor({ host, port: 443 }, env)?.host, 'proxy.test:3128', host)
  t.is(proxyFor({ host: 'd.test', port: 443 }, { ...env, no_proxy: '*' }), undefined)
})

test('a wrong HTTPS_PROXY is refused without its password', (t) => {
  for (const url of ['socks5://u:1234@p.test', 'http://u:1234/x@p.test', 'http://u:1234#@p.test', 'http://u:1234@']) {
    const { message } = t.throws(() => proxyFor({ host: 'a.test', port: 443 }, { HTTPS_PROXY: url }))
    t.notRegex(message, /1234/)
  }
})

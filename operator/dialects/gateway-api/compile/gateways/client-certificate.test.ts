import { expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compile } from '#test/support/extensions.ts';

it('reports a client certificate in another namespace that has no grant', () => {
  const gateway = rawObject('Gateway', 'web', {
    gatewayClassName: 'easegress',
    listeners: [{ name: 'http', protocol: 'HTTP', port: 8080 }],
    tls: { backend: { clientCertificateRef: { name: 'client', namespace: 'other' } } },
  });
  expect(compile([gateway]).facts?.get('Gateway/default/web')).toMatchObject({
    unresolved: { reason: 'RefNotPermitted' },
  });
});

import { expect, it } from 'vitest';
import { withoutNewer } from '#proxy/common/contract/units/older-units.ts';
import { oidcAdaptorSchema } from './schema.ts';

it('sends older proxies `bearer` and the hosts of public paths, so that they reject the filter', () => {
  const client = { clientId: 'shop', clientSecret: 'secret', discovery: 'https://sso.test/', redirectURI: '/callback' };
  const added = { bearer: 'token', publicPaths: [{ hosts: ['a.test'], paths: [{ path: '/a' }] }] };
  const { spec } = oidcAdaptorSchema;
  expect(withoutNewer(spec, spec.parse({ ...client, ...added }), 25)).toMatchObject(added);
});

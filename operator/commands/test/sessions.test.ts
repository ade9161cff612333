import { expect, it } from 'vitest';
import { oidcAdaptorSchema } from '#proxy/filters/oidc-adaptor/schema.ts';
import { cookieIdentityOf } from '#proxy/filters/oidc-adaptor/session-cookies.ts';
import { compile } from '#test/support/extensions.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { parseTests } from './format.ts';
import { Sessions } from './sessions.ts';

const fields = { clientId: 'shop', clientSecret: 'real', discovery: 'https://sso.test/', redirectURI: '/callback' };
const login = { name: 'login', kind: 'OIDCAdaptor' };
const objects = manifest(server('web', 80, [route('/', 'shop')]), pipeline('shop', [{ ...login, ...fields }]));
const units = compile(objectsFromYaml(objects)).upserts.map(({ unit }) => unit);
const sessions = new Sessions();
sessions.prepare(units, parseTests(['curl http://shop.test/', '  login'], 'a.tests', () => Buffer.alloc(0)).tests);

it("makes sessions that the test's gateway can open, but no gateway with the real secret", () => {
  const [cookie = ''] = sessions.cookiesOf({ pipeline: 'shop', claims: { sub: 'ada' } });
  const id = `${units.find(({ kind }) => kind === 'pipeline')?.name}/login`;
  const opens = (secret: unknown): boolean => {
    const { seal } = cookieIdentityOf(id, oidcAdaptorSchema.spec.parse(fields), String(secret));
    return seal.open('session', cookie.replace(/^.*=1\./, '')) !== null;
  };
  const { spec } = sessions.withTestSecret({ ...login, spec: fields, upstreams: {} });
  expect({ test: opens(spec['clientSecret']), real: opens('real') }).toEqual({ test: true, real: false });
});

it('names the logins if a test asks for another', () => {
  expect(() => sessions.cookiesOf({ pipeline: 'shpo', claims: {} })).toThrow('one of: shop.default/login');
});

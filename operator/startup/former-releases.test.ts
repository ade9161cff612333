import { expect, it } from 'vitest';
import { warnOfFormerReleases } from './former-releases.ts';

it.each([
  ['a removed release once', ['new-ca', 'old-ca', 'old-mesh-ca', 'old-acme-1'], ['new-operator'], ['old']],
  ['a removed release whose name ends in -mesh', ['shop-mesh-ca'], [], ['shop-mesh']],
  ['not its own state', ['new-ca', 'new-mesh-ca'], [], []],
  ['no second gateway that is installed', ['new-ca', 'inner-ca'], ['inner-operator'], []],
  ['nothing if it may not list Services', ['old-ca'], null, []],
])('names %s', async (_, secrets, services, expected) => {
  const request = ({ path }: { path: string }) => {
    const items = (path.endsWith('/secrets') ? secrets : services)?.map((name) => ({ metadata: { name } }));
    return items === undefined ? Promise.reject(new Error('forbidden')) : Promise.resolve({ items });
  };
  const named: string[] = [];
  const log = { warn: ({ name }: { name: string }) => named.push(name), debug: () => {} };
  await warnOfFormerReleases({ release: 'new', podNamespace: 'system' }, { request }, log as never);
  expect(named).toEqual(expected);
});

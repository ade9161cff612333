import { expect, it } from 'vitest';
import { compilePublicPaths } from './public-paths.ts';

const isPublic = compilePublicPaths([
  { path: '/manifest.json' },
  { pathPrefix: '/hooks' },
  { pathPrefix: '/büro/' },
  { host: 'wiki.test', path: '/feed' },
]);

it.each([
  '/manifest.json?v=2',
  '/%6danifest.json',
  '/hooks',
  '/hooks/',
  '/hooks/a%2Fb',
  '/hooks/a;v=1',
  '/b%C3%BCro/plan',
])('%s is public', (target) => expect(isPublic(target, 'wiki.test')).toBe(true));

it.each([
  '/',
  '/manifest.json/x',
  '/manifest.json;x',
  '/hooks-admin',
  '/Hooks/a',
  '/admin?/hooks/',
  '/hooks/../admin',
  '/hooks/%2e%2e/admin',
  '/hooks/..%2fadmin',
  '/hooks/..;/admin',
  '/hooks/..\\admin',
  '/admin/../hooks/a',
  '//hooks/a',
])('%s needs the login', (target) => expect(isPublic(target, 'wiki.test')).toBe(false));

it.each([
  ['wiki.test', true],
  ['Wiki.Test.:8443', true],
  ['ci.test', false],
  ['a.wiki.test', false],
  ['wi\u00adki.test', false],
  ['', false],
])('an entry for a host applies to %j: %s', (host, applies) => {
  expect({ own: isPublic('/feed', host), common: isPublic('/hooks', host) }).toEqual({ own: applies, common: true });
});

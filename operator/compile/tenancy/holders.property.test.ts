// Compares the result with a naive implementation of the rule: objects claim hosts one after the other, oldest first,
// and each claim is compared with all claims accepted so far.

import { expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { fc } from '#test/support/property.ts';
import { type Compiler } from '../compile.ts';
import { createCompiler } from '#test/support/extensions.ts';

const hosts = ['x.a.t', 'y.a.t', 'x.b.a.t', 'b.a.t', '*.a.t', '*.b.a.t', '*.t', '', 'x.u'];
const namespaces = ['a', 'b', 'c'];
const create = () => createCompiler({ portMode: 'files', tenancy: 'strict' });

interface Configured {
  readonly day: number;
  readonly namespace: string;
  readonly hosts: readonly string[];
}

function objectOf({ day, namespace, hosts: own }: Configured): RawObject {
  const rules = own.map((host) => ({ host, paths: [] }));
  const createdAt = `2026-01-0${day}T00:00:00Z`;
  return rawObject('HTTPServer', `h${day}`, { port: 80, rules }, { namespace, createdAt });
}

function grantOf([from, to]: readonly [string, string]): RawObject {
  const server = { group: 'easegress.megaease.com', kind: 'HTTPServer' };
  const spec = { from: [{ ...server, namespace: from }], to: [server] };
  return rawObject('ReferenceGrant', `from-${from}`, spec, { namespace: to });
}

function overlap(a: string, b: string): boolean {
  const isBelow = (name: string, wildcard: string): boolean => wildcard !== '' && name.endsWith(wildcard.slice(1));
  return a === b || (b.startsWith('*') && isBelow(a, b)) || (a.startsWith('*') && isBelow(b, a));
}

/** Returns `day host` for each host that an object does not get. */
function expected(claimed: readonly Configured[], grants: readonly (readonly [string, string])[]): string[] {
  const mayShare = (from: string, to: string): boolean =>
    from === to || grants.some(([guest, holder]) => guest === from && holder === to);
  const holders = new Map<string, string>();
  const oldestFirst = claimed.toSorted((a, b) => a.day - b.day);
  const claims = oldestFirst.flatMap(({ day, namespace, hosts: own }) => own.map((host) => ({ day, namespace, host })));
  for (const { namespace, host } of claims) {
    const others = [...holders].filter(([known]) => overlap(host, known));
    if (!holders.has(host) && others.every(([, holder]) => mayShare(namespace, holder))) holders.set(host, namespace);
  }
  return claims.flatMap(({ day, namespace, host }) => {
    const holder = holders.get(host);
    return holder !== undefined && mayShare(namespace, holder) ? [] : [`${day} ${host}`];
  });
}

function lostIn(compiler: Compiler, claimed: readonly Configured[]): string[] {
  return claimed.flatMap(({ day, namespace, hosts: own }) => {
    const found = compiler.diagnostics().get(`HTTPServer/${namespace}/h${day}`) ?? [];
    const lost = found.flatMap(({ code, path }) => (code === 'HostNotGranted' ? [/\d+/.exec(path)?.[0]] : []));
    return lost.map((index) => `${day} ${own[Number(index)]}`);
  });
}

const configuredHosts = fc.record({
  namespace: fc.constantFrom(...namespaces),
  hosts: fc.uniqueArray(fc.constantFrom(...hosts), { minLength: 1, maxLength: 3 }),
});
const pair = fc.tuple(fc.constantFrom(...namespaces), fc.constantFrom(...namespaces));

it('each host belongs to the namespace that claimed it first, after any sequence of changes', async () => {
  const lists = fc.tuple(
    fc.array(configuredHosts, { minLength: 2, maxLength: 7 }),
    fc.uniqueArray(pair, { maxLength: 3, selector: String }),
  );
  await fc.assert(
    fc.property(lists, fc.nat(6), ([list, grants], gone) => {
      const all = list.map((one, index) => ({ ...one, day: index + 1 }));
      const compiler = create();
      const objects = [...all.map(objectOf), ...grants.map(grantOf)];
      for (const object of objects.toReversed()) compiler.update([{ type: 'upsert', object }]);
      expect(lostIn(compiler, all).toSorted()).toEqual(expected(all, grants).toSorted());
      const [removed] = all.splice(gone % all.length, 1);
      if (removed !== undefined) {
        compiler.update([{ type: 'delete', key: `HTTPServer/${removed.namespace}/h${removed.day}` }]);
      }
      expect(lostIn(compiler, all).toSorted()).toEqual(expected(all, grants).toSorted());
    }),
    { numRuns: 150 },
  );
});

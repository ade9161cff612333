// Two hundred namespaces claim one host. One of them holds it, the others get a finding that names the holder, and a
// defined successor takes over when the holder is deleted. Claims by others do not make any other host more expensive
// to compile.

import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { fleetCompiler } from '#test/support/harness/fleet-compiler.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';

const claimants = 200;
const host = 'wanted.test';
const backend = { service: { name: 's', port: { number: 80 } } };
const padded = (n: number): string => String(n).padStart(3, '0');
/** The oldest object is not the first by name, and the clocks of clients do not matter. */
const createdAt = (n: number): string => `2${padded((n * 77 + 13) % claimants)}-01-01T00:00:00Z`;
const oldest = (): number[] =>
  Array.from({ length: claimants }, (_, n) => n).toSorted((a, b) => (createdAt(a) < createdAt(b) ? -1 : 1));

function server(n: number): RawObject {
  const rules = [{ host, paths: [{ backend: 'p' }] }];
  return rawObject('HTTPServer', 'web', { port: 80, rules }, { namespace: `n${padded(n)}`, createdAt: createdAt(n) });
}

function ingress(n: number): RawObject {
  const rules = [{ host, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  return rawObject('Ingress', 'web', { rules }, { namespace: `n${padded(n)}`, createdAt: createdAt(n) });
}

const all = <T>(make: (n: number) => T): T[] => Array.from({ length: claimants }, (_, n) => make(n));

describe('a host that two hundred namespaces claim', () => {
  it.each([
    ['HTTPServer', server, 'HostConflict'],
    ['Ingress', ingress, 'PathConflict'],
  ] as const)('belongs to the oldest %s, and then to the next oldest', (kind, make, code) => {
    const compiler = fleetCompiler(all(make));
    const without = () =>
      all((n) => n).filter((n) => {
        const found = compiler.diagnostics().get(`${kind}/n${padded(n)}/web`) ?? [];
        return found.every((each) => each.code !== code);
      });
    const [first = 0, second = 0, third = 0] = oldest();
    expect(without()).toEqual([first]);
    expect(
      compiler
        .diagnostics()
        .get(`${kind}/n${padded(third)}/web`)
        ?.find((each) => each.code === code)?.message,
    ).toContain(`n${padded(first)}/web`);
    compiler.update([{ type: 'delete', key: `${kind}/n${padded(first)}/web` }]);
    expect(without()).toEqual([first, second].toSorted((a, b) => a - b));
  });

  it('causes no work for the holder of another host', () => {
    const steps: string[] = [];
    const other = rawObject('HTTPServer', 'other', { port: 80, rules: [{ host: 'other.test' }] });
    const compiler = fleetCompiler([...all(server), other], (step) => steps.push(step));
    steps.length = 0;
    const edited = rawObject('HTTPServer', 'other', { port: 80, rules: [{ host: 'other.test', paths: [] }, {}] });
    compiler.update([{ type: 'upsert', object: edited }]);
    expect(steps.filter((step) => step.startsWith('server'))).toEqual(['server HTTPServer/default/other']);
    const loser = server(oldest()[100] ?? 0);
    steps.length = 0;
    compiler.update([{ type: 'upsert', object: { ...loser, spec: { ...loser.spec, clientMaxBodySize: 5 } } }]);
    expect(steps.filter((step) => step.startsWith('server'))).toHaveLength(1);
  });
});

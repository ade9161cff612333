import { describe, expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { UnitIndex } from './unit-index.ts';
import { createCompiler } from '#test/support/extensions.ts';

describe('an Ingress', () => {
  it('includes the port in its status as long as one of its hosts is served there', () => {
    const compiler = createCompiler();
    const index = new UnitIndex();
    const apply = (...hosts: string[]): string[] => {
      const object = rawObject('Ingress', 'a', { rules: hosts.map((host) => ({ host })) });
      index.take(compiler.update([{ type: 'upsert', object }]), new Set());
      return [...index.unitsOf('Ingress/default/a').keys()].filter((name) => name.startsWith('listener/'));
    };
    const port = ['listener/default/*:8080'];
    expect(apply('a.io', 'b.io')).toEqual(port);
    expect(apply('b.io')).toEqual(port);
    expect(apply('c.io')).toEqual(port);
    index.take(compiler.update([{ type: 'delete', key: 'Ingress/default/a' }]), new Set());
    expect([...index.unitsOf('Ingress/default/a').keys()]).toEqual([]);
  });
});

describe('the version that a proxy has to run', () => {
  it("is given by the inputs of an object's own units, and is unspecified for a listener that another object controls", () => {
    const compiler = createCompiler();
    const index = new UnitIndex();
    const server = (name: string, more: object = {}) =>
      rawObject('HTTPServer', name, { port: 8080, rules: [{ host: `${name}.io` }], ...more });
    const apply = (...objects: ReturnType<typeof rawObject>[]): Set<string> => {
      const dirty = new Set<string>();
      index.take(compiler.update(objects.map((object) => ({ type: 'upsert', object }) as const)), dirty);
      return dirty;
    };
    const listener = 'listener/default/*:8080';
    apply(server('a'), server('b'));
    const before = index.unitsOf('HTTPServer/default/a').get(listener);
    expect(before).toMatch(/^[0-9a-f]{32}$/);
    expect(index.unitsOf('HTTPServer/default/b').get(listener)).toBe(null);

    expect([...apply(server('a', { xForwardedFor: true }))]).toEqual(['HTTPServer/default/a']);
    expect(index.unitsOf('HTTPServer/default/a').get(listener)).not.toBe(before);

    index.take(compiler.update([{ type: 'delete', key: 'HTTPServer/default/a' }]), new Set());
    expect(index.unitsOf('HTTPServer/default/b').get(listener)).toMatch(/^[0-9a-f]{32}$/);
    apply(server('a'));
    expect(index.unitsOf('HTTPServer/default/b').get(listener)).toBe(null);
  });
});

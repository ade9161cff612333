import { createSecureContext } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { TlsContexts, type ServedCertificate } from './tls-contexts.ts';

function served(name: string): ServedCertificate {
  return { name, content: { certificate: '', key: '', names: [name], notBefore: 0, notAfter: 0 } };
}

describe('the TLS contexts of a listener', () => {
  function contexts(max: number) {
    const made: string[] = [];
    const kept = { count: 0 };
    const create = ({ name }: ServedCertificate) => {
      made.push(name);
      return name === 'bad' ? null : createSecureContext({ ca: [] });
    };
    return { made, kept, of: new TlsContexts(create, (change) => (kept.count += change), max) };
  }

  it('are created on first use and then reused', () => {
    const { made, kept, of } = contexts(3);
    const [a, bad] = [served('a'), served('bad')];
    expect(of.of(a)).toBe(of.of(a));
    expect([of.of(bad), of.of(bad)]).toEqual([null, null]);
    expect(made).toEqual(['a', 'bad']);
    expect(kept.count).toBe(2);
  });

  it('are evicted least recently used first, regardless of when they were created', () => {
    const { made, kept, of } = contexts(2);
    const [a, b, c] = [served('a'), served('b'), served('c')];
    for (const each of [a, b, a, c, a, b]) of.of(each);
    expect(made).toEqual(['a', 'b', 'c', 'b']);
    expect(of.size).toBe(2);
    expect(kept.count).toBe(2);
  });

  it('are recreated for a swapped certificate, without affecting the others', () => {
    const { made, kept, of } = contexts(2);
    const b = served('b');
    for (const each of [served('a'), b, served('a'), b]) of.of(each);
    expect(made).toEqual(['a', 'b', 'a']);
    expect(kept.count).toBe(2);
  });

  it('are no longer counted once their listener is gone', () => {
    const { kept, of } = contexts(2);
    of.of(served('a'));
    of.close();
    of.of(served('b'));
    of.close();
    expect(kept.count).toBe(0);
  });
});

import { describe, expect, it } from 'vitest';
import { datedReader } from './dated.ts';
import type { ObjectVersions } from '#operator/control/sources/kubernetes.ts';

describe('the version of the compiled objects', () => {
  it('is the version that was seen when nothing was waiting to be compiled', () => {
    const now = { quiet: true, cluster: '', versions: null as ObjectVersions | null };
    const read = datedReader({ versions: () => now.versions, quiet: () => now.quiet, cluster: () => now.cluster });
    now.versions = { seen: { Ingress: '10' }, emitted: { Ingress: '8' } };
    expect(read()).toBe(null);
    now.cluster = 'c';
    const first = {
      seen: { cluster: 'c', versions: { Ingress: '10' } },
      holds: { cluster: 'c', versions: { Ingress: '8' } },
    };
    expect(read()).toEqual(first);

    now.quiet = false;
    now.versions = { seen: { Ingress: '20' }, emitted: { Ingress: '20' } };
    expect(read()).toEqual(first);
    now.quiet = true;
    expect(read()?.seen.versions).toEqual({ Ingress: '20' });
    now.versions = null;
    expect(read()?.seen.versions).toEqual({ Ingress: '20' });
  });

  it('is omitted if it would not fit into one message with a unit', () => {
    const seen = Object.fromEntries(Array.from({ length: 1000 }, (_, n) => [`Ingress/namespace-${n}`, '1']));
    expect(datedReader({ versions: () => ({ seen, emitted: {} }), quiet: () => true, cluster: () => 'c' })()).toBe(
      null,
    );
  });
});

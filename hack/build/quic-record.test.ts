import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import record from '#proxy/features/http3/quic/build.json' with { type: 'json' };
import { quicDigests, quicFolder } from './quic-record.ts';

describe('the QUIC module', () => {
  it('was built from these sources; if not, run hack/build/quic.sh', () => {
    expect(quicDigests()).toEqual({ sources: record.sources, module: record.module });
  });

  it('has a license text for each crate', () => {
    const licenses = readFileSync(path.join(quicFolder, 'LICENSES.txt'), 'utf8');
    expect(record.crates.map(({ name }) => name)).toEqual(expect.arrayContaining(['quinn-proto', 'rustls', 'ring']));
    expect(record.crates.filter(({ name, version }) => !licenses.includes(`== ${name} ${version} `))).toEqual([]);
  });

  it('holds no path of the machine that built it', () => {
    const text = readFileSync(path.join(quicFolder, 'quic.wasm'), 'latin1');
    expect(text.match(/\/(?:root|home|Users|work)\/[ -~]*|\.cargo\/[ -~]*/g)).toBeNull();
  });
});

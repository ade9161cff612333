import { describe, expect, it } from 'vitest';
import { compilerOptionsOf } from './compiler.ts';
import { readOperatorSettings } from './settings.ts';

const options = (...flags: readonly string[]) => compilerOptionsOf(readOperatorSettings(flags, {}));

describe('the compiler options', () => {
  it('let the first object control a port when reading a folder', () => {
    expect(options('--files', 'a', '--class-name', 'inner')).toMatchObject({ portMode: 'files', className: 'inner' });
  });

  it('have the ports of the fleet in a cluster, and a self-made certificate if no Secret is named', () => {
    const made = options('--kubernetes');
    if (made.portMode !== 'fleet') throw new Error('no fleet');
    expect(made.fleet.ports.map(({ port }) => port)).toEqual([80, 443]);
    expect(made.fleet.selfMade).toBe(true);
  });

  it.each([
    ['a Secret is named', ['--default-certificate', 'ops/tls'], 'ops/tls'],
    ['no port has TLS', ['--fleet-ports', '[]'], null],
  ])('have no self-made certificate when %s', (_title, flags, secret) => {
    const settings = { ...readOperatorSettings(['--kubernetes'], {}), defaultCertificate: secret ?? '' };
    if (flags[0] === '--fleet-ports') settings.fleetPorts = settings.fleetPorts.filter(({ https }) => !https);
    const made = compilerOptionsOf(settings);
    expect(made.defaultCertificate).toBe(secret ?? undefined);
    expect(made).toMatchObject({ portMode: 'fleet', fleet: { selfMade: false, defaultCertificate: secret } });
  });
});

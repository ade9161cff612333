import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { fitted, warningOf } from './warning-text.ts';
import { compile } from '#test/support/extensions.ts';

const root = join(import.meta.dirname, '../../..');
const samples = [
  ...readdirSync(join(root, 'operator/compile/testdata')).map(
    (name) => `operator/compile/testdata/${name}/objects.yaml`,
  ),
  ...readdirSync(join(root, 'config/samples'), { recursive: true })
    .map((name) => `config/samples/${String(name)}`)
    .filter((name) => name.endsWith('.yaml')),
];

const usual = readFleetPorts('');
const fleet = { ports: 'ports' in usual ? usual.ports : [], defaultCertificate: null, selfMade: false };

describe('a warning', () => {
  it.each(samples)('fits in full on one line of kubectl: %s', (file) => {
    const objects = objectsFromYaml(readFileSync(join(root, file), 'utf8'));
    for (const options of [{ portMode: 'files' }, { portMode: 'fleet', fleet }] as const) {
      const lines = [...compile(objects, options).diagnostics.values()].flat().map((one) => warningOf(one));
      expect(lines.filter((line) => line.length > 256)).toEqual([]);
    }
  });

  it('keeps its remedy if names are long', () => {
    const line = fitted(`spec.backend: Pipeline team/${'a'.repeat(253)} does not exist; create it or correct the name`);
    expect(line).toHaveLength(256);
    expect(line).toMatch(/^spec\.backend: Pipeline team\/a+…; create it or correct the name$/);
  });

  it('is truncated at a character boundary', () => {
    expect(fitted('😀'.repeat(200))).toBe(`${'😀'.repeat(127)}…`);
  });
});

import { describe, expect, it } from 'vitest';
import { loadFilters } from '#proxy/filters/index.ts';
import { pipelineUnit, upstreamUnit } from '#test/support/fixtures/units.ts';
import { wire } from '#test/support/fixtures/wire-units.ts';
import { describeUnits, redactUnit } from './debug.ts';
import { UnitTable } from './unit-table.ts';

const canary = 'canary-4711';

describe('units on a debug page', () => {
  it('show no private key', () => {
    const unit = wire(
      upstreamUnit('upstream/a', null, { tls: { verify: true, ca: '', certificate: '', key: canary } }),
    );
    const shown = JSON.stringify(redactUnit(unit));
    expect(shown).not.toContain(canary);
    expect(shown).toContain('upstream/a');
  });

  it('show nothing of an unknown filter', () => {
    const filter = { name: 'x', kind: 'Unknown', spec: { password: canary }, upstreams: {} };
    const shown = JSON.stringify(redactUnit(wire(pipelineUnit('pipeline/a', [], { filters: [filter] }))));
    expect(shown).not.toContain(canary);
    expect(shown).toContain('"kind":"Unknown"');
  });

  it('show the spec of a filter whose kind the main thread has not needed before', async () => {
    const filter = { name: 'x', kind: 'CORSAdaptor', spec: { allowedOrigins: ['https://a.test'] }, upstreams: {} };
    const units = new UnitTable();
    units.accepted.set(wire(pipelineUnit('pipeline/a', [], { filters: [filter] })));
    expect(await describeUnits({ units }, {})).toMatchObject({ units: [{ content: { filters: [filter] } }] });
  });

  it('show no hash from which a password could be guessed', async () => {
    await loadFilters(['Mock']);
    const hashOf = (values?: Record<string, string>): string => {
      const filter = { name: 'x', kind: 'Mock', spec: {}, upstreams: {}, ...(values && { values }) };
      return redactUnit(wire(pipelineUnit('pipeline/a', [], { filters: [filter] }))).hash;
    };
    expect(hashOf()).toMatch(/^[0-9a-f]{32}$/);
    expect(hashOf({ 'Secret//a/b': 'MTIzNA==' })).toBe('<redacted>');
  });

  it('show nothing of an unknown or malformed unit', () => {
    const unknown = { kind: 'teapot', name: 'a', hash: '', origins: [], content: { secret: canary } };
    expect(JSON.stringify(redactUnit(unknown))).not.toContain(canary);
    const malformed = { kind: 'pipeline', name: 'a', hash: '', origins: [], content: { filters: canary } };
    expect(JSON.stringify(redactUnit(malformed))).not.toContain(canary);
  });
});

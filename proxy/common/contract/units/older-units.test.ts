import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { absenceOf, walkFields } from '#proxy/common/primitives/schema/shape.ts';
import { oldestMinor, protocolVersion } from '../messages.ts';
import { fieldsKnownTo, withoutNewer } from './older-units.ts';
import { unitKinds } from './units.ts';

const root = join(import.meta.dirname, '../../../..');

/** A schema as some later version might define it. */
const schema = z.strictObject({
  scheme: z.string(),
  affinity: z.strictObject({ timeout: z.number() }).optional().meta({ since: 3 }),
  guard: z.string().optional().meta({ since: 3, protects: true }),
  addresses: z.array(z.strictObject({ ip: z.string(), zone: z.string().optional().meta({ since: 2 }) })),
  byName: z.record(z.string(), z.strictObject({ weight: z.number().optional().meta({ since: 3 }) })).optional(),
  host: z
    .discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('exact'), value: z.string() }),
      z.strictObject({ kind: z.literal('label'), depth: z.number().optional().meta({ since: 3 }) }),
    ])
    .nullable(),
});

const full = {
  scheme: 'http',
  affinity: { timeout: 1 },
  guard: 'on',
  addresses: [{ ip: '10.0.0.1', zone: 'a' }, { ip: '10.0.0.2' }],
  byName: { a: { weight: 1 }, b: {} },
  host: { kind: 'label', depth: 2 },
};

describe('a unit for an older proxy', () => {
  it('lacks newer fields at any depth, but keeps protecting fields', () => {
    expect(withoutNewer(schema, full, 1)).toEqual({
      scheme: 'http',
      guard: 'on',
      addresses: [{ ip: '10.0.0.1' }, { ip: '10.0.0.2' }],
      byName: { a: {}, b: {} },
      host: { kind: 'label' },
    });
    expect(withoutNewer(schema, full, 2)).toMatchObject({ addresses: [{ zone: 'a' }, {}], host: { kind: 'label' } });
    expect(withoutNewer(schema, full, 2)).not.toHaveProperty('affinity');
  });

  it('is the same object if it uses nothing newer', () => {
    expect(withoutNewer(schema, full, 3)).toBe(full);
    const plain = { scheme: 'http', addresses: [{ ip: '10.0.0.1' }], host: null };
    expect(withoutNewer(schema, plain, 0)).toBe(plain);
    const exact = { ...plain, host: { kind: 'exact', value: 'a.io' } };
    expect(withoutNewer(schema, exact, 0)).toBe(exact);
  });
});

describe('fields of units', () => {
  const fields = Object.entries(unitKinds).flatMap(([kind, { content }]) =>
    [...walkFields(content)].map((field) => ({ ...field, id: `${kind} ${field.path}` })),
  );

  it('are optional if a later version introduced them, because older operators do not send them', () => {
    const brought = fields.filter(({ meta }) => meta.since > 0);
    expect(brought.filter(({ schema: field }) => !absenceOf(field).optional).map(({ id }) => id)).toEqual([]);
    expect(brought.filter(({ meta }) => meta.since > protocolVersion.minor).map(({ id }) => id)).toEqual([]);
  });

  it('are all known to proxies of this version', () => {
    expect(fieldsKnownTo(protocolVersion.minor)).toBeNull();
  });
});

it('has a line for each version of the protocol in its documentation', () => {
  const page = readFileSync(join(root, 'docs/internals/push-protocol.md'), 'utf8');
  const versions = [...page.matchAll(/^\| 1\.(\d+) \|/gm)].map(([, minor]) => Number(minor));
  expect([...new Set(versions)]).toEqual(
    Array.from({ length: protocolVersion.minor - oldestMinor + 1 }, (_, index) => oldestMinor + index),
  );
});

import { describe, expect, it } from 'vitest';
import { valuesSchema } from './values-schema.ts';
import { readFileSync } from 'node:fs';
import path from 'node:path';

type Json = { [key: string]: unknown };

const values = readFileSync(path.join(import.meta.dirname, '..', '..', 'charts', 'easegress', 'values.yaml'), 'utf8');
const schema = JSON.parse(valuesSchema(values)) as Json;

function at(...keys: string[]): Json {
  return keys.reduce<Json>((node, key) => node[key] as Json, schema);
}

describe('the schema of values', () => {
  it('rejects values that are not in values.yaml', () => {
    expect(schema['additionalProperties']).toBe(false);
    expect(at('properties', 'proxy')['additionalProperties']).toBe(false);
    expect(at('properties', 'proxy', 'properties', 'ports', 'items')['additionalProperties']).toBe(false);
  });

  it('accepts the `enabled` switch of a parent chart', () => {
    expect(at('properties', 'enabled')).toMatchObject({ type: 'boolean' });
  });

  it('leaves the validation of Kubernetes fields to Kubernetes', () => {
    expect(at('properties', 'proxy', 'properties', 'resources')).toMatchObject({ type: ['object', 'null'] });
    expect(at('properties', 'commonLabels')).toMatchObject({ type: ['object', 'null'] });
  });

  it('uses the comment above a value as its description', () => {
    expect(at('properties', 'proxy', 'properties', 'kind')).toEqual({
      description: 'Deployment or DaemonSet. Default: DaemonSet with hostPort or hostNetwork, else Deployment.',
      enum: ['', 'Deployment', 'DaemonSet'],
    });
    // A heading does not describe a value.
    expect(at('properties', 'nameOverride')['description']).toBe(
      'Appended to the release name in the names of objects.',
    );
  });

  it('has a description for every value', () => {
    const undocumented = (node: Json, path: string): string[] => {
      const { properties } = node as { properties?: Record<string, Json> };
      if (properties === undefined) return node['description'] === undefined ? [path] : [];
      return Object.entries(properties).flatMap(([key, value]) => undocumented(value, `${path}.${key}`));
    };
    expect(undocumented(schema, '')).toEqual([]);
  });

  it('has the port fields that the operator reads, and those for the Service and the Pod', () => {
    const { properties, required } = at('properties', 'proxy', 'properties', 'ports', 'items');
    expect(Object.keys(properties as Json)).toEqual(
      expect.arrayContaining(['port', 'bindPort', 'https', 'tls', 'limits', 'nodePort', 'hostPort', 'expose']),
    );
    expect(required).toEqual(['name', 'port']);
  });

  it('throws if a key is missing from values.yaml', () => {
    expect(() => valuesSchema(values.replace('className: easegress', ''))).toThrow('values.yaml has no className');
  });
});

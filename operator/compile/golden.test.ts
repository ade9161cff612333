// Golden cases: testdata/<case>/objects.yaml → units.yaml and status.yaml, all of which are meant to be read. Defaults
// are left out of the units, hashes do not appear, and one proxy runs whatever it was given. A line `# fleet: [...]`
// lists the available ports, as in a cluster, and `# tenancy: strict` sets that flag. `vitest -u` rewrites the expected
// files.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dump } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { type AnyUnit, type TlsContent, type Unit, unitKinds } from '#proxy/common/contract/units/units.ts';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import { httpServerSchema } from '#operator/resources/http-server/http-server.ts';
import { intermediateCiphers, intermediateCurves } from '#operator/resources/http-server/tls.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { SessionAcks } from '#operator/fleet/publish/acks.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { createStatusTable, createCompiler, type TestOptions } from '#test/support/extensions.ts';

const testdata = join(import.meta.dirname, 'testdata');
const cases = readdirSync(testdata).toSorted();
/** A proxy with many units validates them with these. */
const compiledSchemas = new Map(Object.entries(unitKinds).map(([kind, { content }]) => [kind, z.compile(content)]));

describe.each(cases)('golden case %s', (name) => {
  const folder = join(testdata, name);
  const text = readFileSync(join(folder, 'objects.yaml'), 'utf8');

  it('says what it proves and is short enough to read', () => {
    expect(text).toMatch(/^# proves: \S.{20,}\n/);
    const files = readdirSync(folder).map((file) => readFileSync(join(folder, file), 'utf8').trimEnd());
    expect(files.flatMap((file) => file.split('\n')).length).toBeLessThan(100);
  });

  it('compiles to the recorded units and statuses', async () => {
    const changes = objectsFromYaml(text).map((object) => ({ type: 'upsert', object }) as const);
    const compiler = createCompiler(optionsOf(text));
    const delta = compiler.update(changes);
    for (const { unit } of delta.upserts) {
      expect(unitKinds[unit.kind].content.parse(unit.content)).toEqual(unit.content);
      expect(compiledSchemas.get(unit.kind)?.parse(unit.content)).toEqual(unit.content);
      expect(compiledSchemas.get(unit.kind)?.safeParse({ ...unit.content, unknownField: 1 }).success).toBe(false);
    }
    const table = createStatusTable(() => Date.parse('2026-06-01'));
    for (const { unit, inputs } of delta.upserts) applied.set(unit.name, inputs);
    table.update({ objects: changes, delta, acks: { sessions: [obedient] }, acked: 'all' });
    const units = Object.fromEntries(delta.upserts.map(({ unit }) => [unit.name, unitText(unit)]));
    await expect(yaml(units, 3)).toMatchFileSnapshot(join(folder, 'units.yaml'));
    const others = [...delta.diagnostics].filter(([key]) => !table.all.has(key));
    const statuses = [
      ...[...table.all].map(([key, status]) => [key, statusText(status)] as const),
      ...others.map(([key, found]) => [key, { findings: found.map(findingText) }] as const),
    ];
    await expect(yaml(Object.fromEntries(statuses), 3)).toMatchFileSnapshot(join(folder, 'status.yaml'));
  });
});

function optionsOf(text: string): TestOptions {
  const [, configured] = /^# fleet: (.*)$/m.exec(text) ?? [];
  const read = configured === undefined ? null : readFleetPorts(configured);
  if (read === null) return { portMode: 'files', tenancy: /^# tenancy: strict$/m.test(text) ? 'strict' : 'trusted' };
  if ('faults' in read) throw new Error(read.faults.join('; '));
  return { portMode: 'fleet', fleet: { ports: read.ports, defaultCertificate: null, selfMade: false } };
}

const applied = new Map<string, string>();

/** Runs every unit in the version that it was given. */
const obedient: SessionAcks = {
  id: 's',
  proxy: 'proxy-1',
  quarantined: false,
  holds: () => true,
  applied: (unit) => applied.get(unit),
  rejected: new Map(),
};

function unitText(unit: AnyUnit): unknown {
  const from = unit.origins.map(keyOf).join(', ');
  const content = contentText(unit);
  // Ingresses have many similar backends.
  const parts = Object.values(content).flat();
  const short = unit.name.includes('/Ingress/') && (unit.kind === 'pipeline' || unit.kind === 'upstream');
  return short && parts.length < 2 ? [`from ${from}`, ...parts].join(' to ') : { from, ...content };
}

const serverDefaults = httpServerSchema.parse({ port: 1 });

function contentText(unit: AnyUnit): Record<string, unknown> {
  switch (unit.kind) {
    case 'listener': {
      const { tls, ...content } = unit.content;
      const around = pruned(content, {
        audience: 'default',
        placement: 'all',
        protocol: 'http',
        keepAlive: true,
        keepAliveTimeout: 75_000,
        maxConnections: 10_240,
      });
      return tls === undefined ? around : { ...around, tls: tlsText(tls) };
    }
    case 'owner':
      return pruned(unit.content, {
        ...ownerDefaults(unit.name),
        before: null,
        after: null,
        fallthrough: { beforePipeline: false, pipeline: false },
        accessLogFormat: serverDefaults.accessLogFormat,
        rules: unit.content.rules.length === 1 ? [unit.name.replace('owner', 'rule') + '/0'] : undefined,
      });
    case 'rule':
      return { ...pruned(unit.content, {}), paths: unit.content.paths.map((path) => pruned(path, {})) };
    case 'pipeline': {
      if (unit.name.startsWith('pipeline/Ingress/')) return ingressPipelineText(unit);
      const { flow, filters, ...rest } = unit.content;
      return {
        ...pruned(rest, { title: unit.name.replace(/^pipeline\/[^/]+\//, '') }),
        flow: flow.map(({ parallel, ...node }) => {
          const branches = parallel?.branches.map((branch) => branch.map(nodeText));
          return { ...nodeText(node), ...(parallel === undefined ? {} : { parallel: { ...parallel, branches } }) };
        }),
        filters: filters.map(({ spec, ...filter }) => ({ ...pruned(filter, {}), ...deepPruned(spec) })),
      };
    }
    case 'upstream': {
      const { servers, tls, ...rest } = unit.content;
      return {
        ...pruned(rest, {
          balancer: 'roundRobin',
          serverMaxBodySize: 0,
          maxIdleConns: 10_240,
          maxIdleConnsPerHost: 1024,
          endpoints: null,
          ...(unit.name.startsWith('upstream/Ingress/')
            ? { title: 'proxy#main', serverMaxBodySize: -1, timeout: 60_000 }
            : {}),
        }),
        servers: servers.map((server) => pruned(server, { weight: -1 })),
        ...pruned({ tls: pruned(tls, { verify: !unit.name.startsWith('upstream/Ingress/') }) }, {}),
      };
    }
    case 'value':
    case 'function':
    case 'broker':
    case 'challenge':
    case 'stamps':
    case 'mesh':
    case 'consumers':
    case 'endpoints':
      return { ...unit.content };
    case 'certificate': {
      const { certificate, names, notAfter } = unit.content;
      if (certificate === '') return { certificate };
      return { names: names.join(', '), notAfter: new Date(notAfter).toISOString().slice(0, 10) };
    }
    default:
      return unit satisfies never;
  }
}

function ownerDefaults(name: string): Record<string, unknown> {
  const [, kind, ...rest] = name.split('/');
  if (kind !== 'Ingress') {
    return {
      semantics: 'ordered',
      clientMaxBodySize: 0,
      precedence: { rank: 0, createdAt: '', key: rest.join('/') },
    };
  }
  return {
    semantics: 'longest',
    clientMaxBodySize: -1,
    listener: `listener/default/*:${rest[0] === 'http' ? 8080 : 8443}`,
    precedence: { rank: 1, createdAt: '', key: rest[1] },
  };
}

/** Each of these pipelines is one Proxy filter with one pool. */
function ingressPipelineText({ name, content }: Unit<'pipeline'>): Record<string, unknown> {
  const [filter, ...more] = content.filters;
  expect(more).toEqual([]);
  expect(filter?.upstreams).toEqual({ 'pools[0]': `${name.replace('pipeline', 'upstream')}/proxy/pools[0]` });
  return deepPruned(pruned(filter?.spec ?? {}, { pools: [{ failureCodes: [], serverTags: [] }] }));
}

function tlsText({ ca, crl, ...tls }: TlsContent): Record<string, unknown> {
  return pruned(
    { ...tls, ca: ca.slice(0, 27), crl: crl.slice(0, 24) },
    {
      minVersion: 'TLSv1.2',
      maxVersion: 'TLSv1.3',
      ciphers: intermediateCiphers,
      curves: intermediateCurves,
      clientAuth: 'none',
    },
  );
}

/** Removes empty members, null ipFilters, and members equal to `defaults`. A `null` pipeline is kept. */
function pruned(value: object, defaults: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(value).filter(([name, member]) =>
      name in defaults
        ? canonicalJson(defaults[name]) !== canonicalJson(member)
        : !isEmpty(member) && !(name === 'ipFilter' && member === null),
    ),
  );
}

function deepPruned(value: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const inner = (member: unknown): unknown => {
    if (Array.isArray(member)) return member.map(inner);
    return typeof member === 'object' && member !== null ? deepPruned(member as Record<string, unknown>) : member;
  };
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, member]) => (isEmpty(member) ? [] : [[name, inner(member)]])),
  );
}

function isEmpty(value: unknown): boolean {
  return ['[]', '{}', '""', '0', 'false'].includes(canonicalJson(value));
}

function statusText({ conditions, diagnostics }: ObjectStatus): unknown {
  const reported = conditions.map(({ type, status, reason }) =>
    status === 'True' ? `${type}` : `${type} ${status} ${reason}`,
  );
  return diagnostics.length === 0
    ? reported.join(', ')
    : { conditions: reported.join(', '), findings: diagnostics.map(findingText) };
}

function findingText({ severity, code, path, message }: ObjectStatus['diagnostics'][number]): string {
  return `${severity} ${code} ${path === '' ? '(object)' : path}: ${message}`;
}

function nodeText(node: object): object {
  return pruned(node, { namespace: 'DEFAULT' });
}

function yaml(value: object, flowLevel: number): string {
  return Object.keys(value).length === 0
    ? '{}\n'
    : dump(value, { flowLevel, lineWidth: 118, sortKeys: false, noRefs: true });
}

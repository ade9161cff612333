import { describe, expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { codeFault } from './code.ts';
import { functionReferences } from './references.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { parseQuantity } from '#operator/resources/builtin/quantity.ts';
import { readFunction, templateOf } from './read-function.ts';

const inline = { runtime: 'inline', source: { inline: 'export default () => new Response()' } };
const container = { runtime: 'container', image: 'a' };
const cpu = { ...container, scale: { metric: 'cpu', min: 1 }, resources: { requests: { cpu: 1 } } };

describe('the code of an inline function', () => {
  it.each([
    'export default async (request: Request): Promise<Response> => new Response(await request.text() as string)',
    "import { createHash } from 'node:crypto'; import type { A } from 'a'; const f = await Promise.resolve(1); export { f as default }",
    'declare enum A { a } interface B { b: 1 } namespace C { export type D = 1 } export default { fetch() {} }',
    '#!/usr/bin/env node\r\nexport default () => "grüß dich 😀"',
    '\uFEFFexport default () => {}',
    'export default async (req, context) => { const res = await fetch(req); return Response.json(await res.json()) }',
  ])('is accepted: %s', (code) => {
    expect(codeFault(code)).toBe('');
  });

  it.each([
    ['export default () => {\n  return 1 +;\n}', 'line 2, column 13: Unexpected token'],
    ['export default (a: ) => 1', 'line 1, column '],
    ['let a;\r\nlet a;\r\nexport default a', "line 2, column 5: Identifier 'a' has already been declared"],
    ['export default () => `open', 'line 1, column 23: Unterminated template'],
    ['enum A { a }\nexport default A', 'line 1, column 1: `enum` is not supported'],
    ["import _ from 'lodash';\nexport default _", 'line 1, column 1: "lodash" cannot be imported'],
    ["export { default } from './other.js'", '"./other.js" cannot be imported'],
    ['module.exports = () => {}', 'no default export; CommonJS is not supported, so write `export default'],
    ['Deno.serve(() => new Response())', 'does not start a server, so write `export default'],
    ["addEventListener('fetch', () => {})", 'there is no `fetch` event'],
    ['export default (req, res) => { res.end() }', 'line 1, column 16: handlers in the style of Node.js'],
    ['export default function (req: A, res: B) { res.status(200).json(1) }', 'return a Response'],
    ['export default class { fetch() {} }', 'is a class; export an instance'],
    ['export default () => <h1>a</h1>', 'JSX is not supported; compile it first'],
    ['', 'the code has no default export'],
    [`export default ${'['.repeat(100_000)}`, 'nested too deeply'],
  ])('is refused (%#)', (code, fault) => {
    expect(codeFault(code)).toContain(fault);
  });

  it('is left to the runner if parsing it would take hours', () => {
    expect(codeFault(`export default ${'<T>(a = '.repeat(40)}(`)).toBe('');
  });
});

describe('a FunctionSpec', () => {
  const found = (spec: Readonly<Record<string, unknown>>, name = 'a'): string[] =>
    readFunction(spec, name).findings.map(({ code, path, message }) => `${code} ${formatPath(path)}: ${message}`);

  it.each([
    [
      { source: inline.source },
      'InvalidField spec.runtime: `runtime` is missing; expected one of `inline`, `container`, `knative`',
    ],
    [{ runtime: 'inline' }, 'spec.source: an inline function needs its code'],
    [{ runtime: 'container' }, 'spec.image: `image` is missing'],
    [{ ...inline, route: { path: 'hello' } }, 'expected a path that starts with `/`'],
    [{ ...inline, route: { hosts: ['http://a.io'] } }, 'expected a host such as'],
    [{ ...inline, route: { tls: { secretName: 'a' } } }, 'a certificate needs a public route with `hosts`'],
    [{ ...inline, route: { host: 'a.io' } }, 'a similar one restricts access; did you mean `hosts`?'],
    [{ ...inline, timeout: '16m' }, 'at most `15m`'],
    [{ ...inline, scale: { mni: 1 } }, 'did you mean `min`?'],
    [{ ...container, scale: { metric: 'cpu' } }, 'InvalidScale spec.scale.min'],
    [{ ...container, resources: { limits: { memory: '128MB' } } }, 'a quantity such as `128Mi`'],
    [{ ...container, volumeMounts: [{ name: 'v', mountPath: '/v' }] }, 'there is no volume "v"'],
    [{ ...container, maxReplica: 3 }, 'use `scale.max`'],
    [{ ...inline, env: [{ name: 'A', value: 8080 }] }, 'has a value (not shown); expected a string; put it in quotes'],
    [{ ...inline, env: [{ name: 'A', valueFrom: {} }] }, 'set exactly one of `secretKeyRef` and `configMapKeyRef`'],
    [{ ...inline, triggers: [{ cron: { schedule: 'daily' } }] }, 'is not a cron expression'],
    [{ ...inline, route: { visibility: 'none' }, triggers: [{ cron: { schedule: '* * * * *' } }] }, 'so it needs one'],
    [{ ...inline, route: { visibility: 'none', pipelineRef: { name: 'auth' } } }, '`pipelineRef` does not run'],
    [{ ...inline, triggers: [{ cloudEvents: {} }] }, '`invoke: cloudevent`'],
    [{ ...inline, traffic: [{ latest: true, percent: 90 }] }, 'add up to 90; expected 100'],
    [{ ...inline, traffic: [{ revision: 'b-00001', percent: 100 }] }, 'expected a name such as `a-00001`'],
  ])('says what is wrong with %j', (spec, message) => {
    expect(found(spec)).toEqual([expect.stringContaining(message)]);
  });

  it.each([
    [{ ...container, invoke: 'cloudevent' }, 'spec.invoke'],
    [{ ...inline, async: { onFailure: { url: 'http://a.io' } } }, 'spec.async.onFailure'],
    [{ ...inline, retry: { failures: [500] } }, 'spec.retry.failures'],
    [{ ...cpu, scale: { ...cpu.scale, idleTimeout: '5m' } }, 'spec.scale.idleTimeout'],
  ])('warns about the ineffective field in %j', (spec, path) => {
    expect(found(spec)).toEqual([expect.stringContaining(`FunctionFieldIgnored ${path}:`)]);
  });

  it('does not warn about these fields where they apply', () => {
    const triggers = [{ cron: { schedule: '@daily' } }];
    const more = { async: { enabled: true, queue: 5 }, retry: { maxAttempts: 2, failures: [500] } };
    expect(found({ ...cpu, invoke: 'cloudevent', triggers, ...more })).toEqual([]);
  });

  it('needs a name that its revisions can be named after', () => {
    expect(found(inline, 'my.Function')).toEqual([]);
    expect(found(container, '1st')).toEqual([expect.stringContaining('InvalidName')]);
    expect(found(inline, 'a'.repeat(58))).toEqual([expect.stringContaining('at most 57')]);
  });

  it('gets a new revision for its code and environment, but not for its route or scale, nor while it has an error', () => {
    const template = (spec: Readonly<Record<string, unknown>>) => {
      const { value } = readFunction(spec, 'a');
      return value === null ? null : templateOf(value);
    };
    expect(template({ ...inline, route: { path: '/x' }, scale: { max: 2 }, state: 'stopped' })).toEqual(
      template(inline),
    );
    expect(template({ ...inline, env: [{ name: 'A' }] })).not.toEqual(template(inline));
    expect(template({ ...inline, source: { inline: '(' } })).toBe(null);
    expect(template({ ...inline, timeout: 'soon' })).toBe(null);
  });

  it('has the operator read the Secrets of inline code and of its route, but not those of a container', () => {
    const fields = { route: { tls: { secretName: 'tls' } }, envFrom: [{ secretRef: { name: 'all' } }, null] };
    expect(functionReferences(rawObject('FunctionSpec', 'a', { ...inline, ...fields }), 'Secret')).toEqual([
      'tls',
      'all',
    ]);
    expect(functionReferences(rawObject('FunctionSpec', 'a', { ...container, ...fields }), 'Secret')).toEqual(['tls']);
    expect(
      functionReferences(rawObject('ControllerRevision', 'a', { data: { ...inline, ...fields } }), 'Secret'),
    ).toEqual(['all']);
  });
});

it.each([
  ['128Mi', 128 * 2 ** 20],
  ['500m', 0.5],
  ['1e3', 1000],
  ['1E', 1e18],
  [2, 2],
  ['-1', null],
  ['1 Gi', null],
])('the quantity %j is %j', (quantity, amount) => {
  expect(parseQuantity(quantity)).toBe(amount);
});

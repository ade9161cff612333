// Which headers of templates and steps join the key of a cache. The first step looks up the user of a session.

import { afterAll, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startStepServer } from '#test/support/servers/step-server.ts';

const [sessions, orders, port] = [await startStepServer(), await startStepServer(), await reservePort()];
const user = '.responses.who.Body';
const builder = (...lines: string[]) => ({ kind: 'RequestBuilder', template: ['url: /orders', ...lines].join('\n') });
const adaptor = (template: string) => ({ kind: 'RequestAdaptor', template });
const stamp = 'X-Stamp: ["{{ uuidv4 }}"]';

/** The filters between the lookup and the cached pool. Each row also sends a header that changes with every request. */
const rows: Record<string, object[]> = {
  builder: [builder('headers:', `  X-User: ['{{ ${user} }}']`, `  ${stamp}`)],
  'flow-map': [builder(`headers: { ${stamp}, X-User: [{{ ${user} | quote }}] }`)],
  variable: [builder(`{{ $user := ${user} }}`, `headers: { X-User: ['{{ $user }}'], ${stamp} }`)],
  condition: [builder(`headers: { X-User: [{{ if eq ${user} "ada" }}ada{{ else }}bob{{ end }}], ${stamp} }`)],
  assignment: [
    builder(
      `{{ $u := "bob" }}{{ if eq ${user} "ada" }}{{ $u = "ada" }}{{ end }}`,
      `headers: { X-User: [{{ $u }}], ${stamp} }`,
    ),
  ],
  mutation: [
    builder(
      'headers:',
      `  ${stamp}`,
      `{{ $d := dict }}{{ $alias := $d }}{{ $_ := set $d "user" ${user} }}`,
      '  X-User: [{{ $alias.user }}]',
    ),
  ],
  'mutated-data': [
    adaptor(`header: {}{{ $_ := set .data "user" ${user} }}`),
    builder(`headers: { X-User: [{{ .data.user }}], ${stamp} }`),
  ],
  continue: [
    builder(
      `headers: { X-User: [{{ range list "ada" "bob" }}{{ if ne . $${user} }}{{ continue }}{{ end }}{{ . }}{{ end }}], ${stamp} }`,
    ),
  ],
  with: [builder('headers:', `  ${stamp}`, `{{ with ${user} }}`, '  X-User: [{{ . }}]', '{{ end }}')],
  'whole-map': [builder(`headers: {{ dict "X-User" (list ${user}) | toJson }}`)],
  adaptor: [adaptor(`header: { set: { X-User: '{{ ${user} }}', X-Stamp: '{{ uuidv4 }}' } }`)],
  data: [
    { kind: 'DataBuilder', dataKey: 'session', template: `user: {{ ${user} }}` },
    builder(`headers: { X-User: ['{{ .data.session.user }}'], ${stamp} }`),
  ],
  renamed: [
    adaptor(`header: { set: { X-Id: '{{ ${user} }}' } }`),
    builder(`headers: { X-User: ['{{ .req.Header.Get "X-Id" }}'], ${stamp} }`),
  ],
};
const lookup = { filter: 'sessions', namespace: 'who', request: { path: '/text/{{ .req.Header.Get "Session" }}' } };
const pools = [
  { name: 'sessions', kind: 'Proxy', pools: [{ servers: [{ url: sessions.url }] }] },
  {
    name: 'orders',
    kind: 'Proxy',
    pools: [{ servers: [{ url: orders.url }], memoryCache: { shareAuthenticated: true } }],
  },
];
const withFilters = Object.entries(rows).map(([name, between]) => {
  const filters = between.map((filter, index) => ({ name: `f${index}`, ...filter }));
  const flow = [lookup, ...filters.map((filter) => ({ filter: filter.name })), { filter: 'orders' }];
  return pipeline(name, [...pools, ...filters], { flow });
});
const request = {
  path: '/orders',
  headers: { 'X-User': `{{ ${user} }}`, 'X-Trace': '{{ .req.Header.Get "traceparent" | default "" }}' },
  copyHeaders: ['X-Request-Id', 'tracestate'],
};
const withStep = pipeline('step', [...pools, { name: 'reply', kind: 'ResponseBuilder', sourceNamespace: 'orders' }], {
  flow: [lookup, { filter: 'orders', namespace: 'orders', request }, { filter: 'reply' }],
});
const names = [...Object.keys(rows), 'step'];
const routes = names.map((name) => route(`/${name}/`, name));
const world = await startWorld({
  via: 'in-process',
  manifests: { 'all.yaml': manifest(server('web', port, routes), ...withFilters, withStep) },
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  for (const each of [sessions, orders]) each[Symbol.dispose]();
});

it('warns of no key, because none changes with each request', () => {
  expect([...world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics)).toEqual([]);
});

it.each(names)('keeps users apart with the %s, and still serves each from the cache', async (name) => {
  orders.calls.length = 0;
  const users = ['ada', 'bob', 'ada', 'bob'];
  const served: string[] = [];
  for (const [n, session] of users.entries()) {
    const ids = [
      `X-Request-Id: id${n}`,
      `traceparent: 00-${'a'.repeat(31)}${n}-${'b'.repeat(16)}-00`,
      `tracestate: n=${n}`,
    ];
    const { body } = await world.ask(port, get(`/${name}/`, 'a.test', `Session: ${session}`, ...ids));
    served.push(JSON.parse(body).headers['x-user']);
  }
  expect({ served, calls: orders.calls.length }).toEqual({ served: users, calls: 2 });
});

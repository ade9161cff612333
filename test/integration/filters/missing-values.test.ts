// A template that prints `<no value>` keeps working, and the logs and the live states name the field.

import { afterAll, expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

const port = await reservePort();
const filters = [
  { kind: 'DataBuilder', dataKey: 'user', template: 'name: {{ .data.a }}\nnote: {{ .data.optional | default "" }}' },
  { kind: 'RequestAdaptor', template: '{{ $b := urlquery .data.b }}body: "{{ $b }}"' },
  { kind: 'RequestBuilder', template: 'method: GET\nurl: /teams/{{ .data.user.team | urlquery }}' },
  { kind: 'ResponseBuilder', template: 'body: "{{ .req.RequestURI }} {{ range until 3 }}{{ $.data.d }}{{ end }}"' },
  { kind: 'ResponseAdaptor', template: 'header: {set: {X-E: "{{ .data.e }}"}}' },
  { kind: 'ResultBuilder', template: '# {{ .data.f }}' },
].map((filter) => ({ name: filter.kind.toLowerCase(), ...filter }));
const objects = manifest(server('web', port, [route('/', 'app')]), pipeline('app', filters));
const world = await startWorld({ manifests: { 'all.yaml': objects }, via: 'in-process' });
afterAll(() => world[Symbol.asyncDispose]());

it('names each missing field once in the log and in the live states', async () => {
  await world.get(port, '/first');
  expect((await world.get(port, '/second')).body).toBe(`/teams/%3Cno+value%3E ${'<no value>'.repeat(3)}`);
  const fields = ['.data.a', '.data.b', '.data.user.team', '.data.d', '.data.e', '.data.f'];
  const reason = 'line 2, column 16 printed <no value> for .data.user.team';
  expect(JSON.stringify(await world.logged('/second'))).toContain(`filter requestbuilder: ${reason}`);
  const lines = world.logs.filter(({ message }) => message === 'a template printed a missing value');
  expect(lines.map((line) => line.fields['what'])).toEqual(fields);
  const states = await world.proxy().runtime.states.collect();
  expect(states.map(({ subject }) => subject.split(' ')[0])).toEqual(fields);
  expect(states[2]).toMatchObject({ object: 'Pipeline default/app', degraded: true });
});

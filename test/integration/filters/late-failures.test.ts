// What the client gets if a node fails after its response exists.

import { createServer } from 'node:http';
import { afterAll, expect, it } from 'vitest';
import { validate } from '#operator/commands/validate.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { listen, reservePort } from '#test/support/ports.ts';

const app = createServer(({ url }, response) => {
  response.writeHead(200, url?.includes('gzip') === true ? { 'Content-Encoding': 'gzip', 'Content-Length': 6 } : {});
  response.end('record');
});
const [appPort, deadPort, port] = [await listen(app), await reservePort(), await reservePort()];
const poolsAt = (at: number) => [{ servers: [{ url: `http://127.0.0.1:${at}` }] }];
const broken = '{{ fail "no" }}';
const filters: Record<string, object> = {
  app: { kind: 'Proxy', pools: poolsAt(appPort) },
  dead: { kind: 'Proxy', pools: poolsAt(deadPort) },
  built: { kind: 'ResponseBuilder', template: 'body: record' },
  check: { kind: 'ResultBuilder', template: broken },
  garbled: { kind: 'ResultBuilder', template: 'denied' },
  choose: { kind: 'ResultBuilder', template: '{{ if .req.Host }}result0{{ end }}' },
  data: { kind: 'DataBuilder', dataKey: 'owner', template: broken },
  unbuilt: { kind: 'RequestBuilder', template: broken },
  order: { kind: 'RequestBuilder', template: 'url: /pay' },
  copy: { kind: 'RequestBuilder', sourceNamespace: 'DEFAULT' },
  key: { kind: 'Validator', headers: { 'X-Key': { values: ['a'] } } },
  office: {
    kind: 'Rewriter',
    steps: [
      { when: [{ value: '$remote_addr', within: ['192.0.2.0/24'], not: true }], do: [{ respond: { status: 403 } }] },
    ],
  },
  gunzip: { kind: 'ResponseAdaptor', decompress: 'gzip' },
  tag: { kind: 'ResponseAdaptor', header: { set: { 'X-Tag': 'a' } } },
  mirror: { kind: 'Mirror', pools: poolsAt(deadPort) },
  queue: { kind: 'Kafka', backend: [`127.0.0.1:${deadPort}`], topic: { default: 'a' }, sync: false },
};

/** `name` is a node in DEFAULT, and `name@a` one in the namespace `a`. `name>result` leads that result to END. */
function nodeOf(text: string) {
  const [, filter = '', namespace, result] = /^(\w+)(?:@(\w+))?(?:>(\w+))?$/.exec(text) ?? [];
  return { filter, namespace, ...(result !== undefined && { jumpIf: { [result]: 'END' } }) };
}

/** Nodes in brackets are the one branch of a parallel node. */
function pipelineOf(name: string, text: string) {
  const flow = text.split(' ').map((node) => {
    const [, branch, handled] = /^\[(.*)\](>branchFailed)?$/.exec(node) ?? [];
    if (branch === undefined) return nodeOf(node);
    return { parallel: { branches: [branch.split(',').map(nodeOf)] }, jumpIf: handled ? { branchFailed: 'END' } : {} };
  });
  const used = Object.entries(filters).filter(([filter]) => text.split(/\W+/).includes(filter));
  return pipeline(
    name,
    used.map(([filter, fields]) => ({ name: filter, ...fields })),
    { flow },
  );
}

const failing = [
  'app check',
  'app garbled',
  'app data',
  'app unbuilt',
  'app gunzip',
  'app check@a',
  'app copy@a key@a',
  'app copy@a key@a queue',
  'app copy@a office@a order@a app@a',
  'app copy@a key@a order@a app@a',
  'built dead',
  'built order@a dead@a',
  'built unbuilt@a app@a',
  'built copy@a order@a dead@a',
  'built [order@a,dead@a]',
  'app copy@a dead@a choose',
  'app check queue',
];
const tolerated = [
  'app check>buildErr',
  'app garbled>unknown',
  'app choose',
  'app choose@a',
  'built order@a dead@a>unavailable',
  'built [order@a,dead@a]>branchFailed',
  'app copy@a dead@a',
  'app copy@a key@a app@a',
  'app copy@a key@a queue@a',
  'app copy@a office@a app@a',
  'app copy@a office@a queue@a',
  'app [key@a,app@a]',
  'app copy@a dead@a tag',
  'app [dead@a]',
  'app unbuilt@a mirror@a',
  'app unbuilt@a queue@a',
  'app data unbuilt queue',
];
const flows = [...failing, ...tolerated];
const routes = flows.map((_, index) => route(`/${index}/`, `p${index}`));
const objects = manifest(server('web', port, routes), ...flows.map((flow, index) => pipelineOf(`p${index}`, flow)));
const world = await startWorld({ manifests: { 'web.yaml': objects } });
afterAll(async () => {
  await world[Symbol.asyncDispose]();
  app.close();
});

async function outcomeOf(flow: string): Promise<string> {
  const { status, body } = await world.get(port, `/${flows.indexOf(flow)}/${flow.includes('gunzip') ? 'gzip' : ''}`);
  return `${status} ${body}`.trim();
}

it.each(failing)('replaces the response with an error in `%s`', async (flow) => {
  expect(await outcomeOf(flow)).toBe('503');
});

it.each(tolerated)('keeps the response in `%s`', async (flow) => {
  expect(await outcomeOf(flow)).toBe('200 record');
});

it.each([
  ['built order@a dead@a', 'order (buildErr), dead (unavailable)'],
  ['built [order@a,dead@a]', 'parallel (branchFailed)'],
  ['app check', 'check (buildErr)'],
  ['order@a app@a built', undefined],
  ['app check>buildErr', undefined],
  ['app copy@a dead@a', undefined],
  ['app unbuilt@a queue@a', undefined],
])('validate notes the late nodes of `%s`', async (flow, nodes) => {
  const { code, out } = await runCommand(validate, ['-f', '-'], manifest(pipelineOf('p', flow)));
  expect({ code, nodes: /fails at (.*), the client/.exec(out)?.[1] }).toEqual({ code: 0, nodes });
});

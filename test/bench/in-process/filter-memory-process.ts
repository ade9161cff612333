// The process of filter-memory.ts. It builds the pipelines and routes of a given number of hosts, and reports the
// resident megabytes that they add. The filters have typical specs, and three of the ten differ from route to route.

import { setTimeout as sleep } from 'node:timers/promises';
import { filters } from '#test/support/fixtures/all-filters.ts';
import { type PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { HostTable } from '#proxy/router/hosts/host-table.ts';
import { compileOwner } from '#proxy/router/owner.ts';
import { compileRule } from '#proxy/router/rule.ts';
import { buildPipeline, pipelineText, TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { hosts, ownerContent, path, rule } from '#test/support/fixtures/routes.ts';
import { answering } from './filters.ts';

type FilterText = Readonly<Record<string, unknown>> & { readonly kind: string };

function tenFilters(route: number): FilterText[] {
  return [
    { kind: 'CORSAdaptor', allowedOrigins: ['https://shop.test'] },
    { kind: 'Validator', headers: { 'X-Tenant': { values: [`tenant-${route}`] } } },
    { kind: 'Validator', jwt: { algorithm: 'HS256', secret: '6120736563726574' } },
    {
      kind: 'RateLimiter',
      policies: [{ name: 'all', limitRefreshPeriod: '1s', limitForPeriod: 1000 }],
      defaultPolicyRef: 'all',
      urls: [{ url: { prefix: '/' } }],
    },
    { kind: 'RequestAdaptor', header: { set: { 'X-Route': String(route) }, del: ['X-Debug'] } },
    { kind: 'HeaderToJSON', headerMap: [{ header: 'X-User', json: 'user' }] },
    { kind: 'DataBuilder', dataKey: 'who', template: '{{ .req.Method }} {{ .req.URL.Path }} {{ .req.Host }}' },
    { kind: 'Proxy', pools: [{}] },
    { kind: 'ResponseAdaptor', header: { set: { 'X-Frame-Options': 'DENY' } } },
    { kind: 'Fallback', mockCode: 503, mockBody: `Route ${route} is being repaired.` },
  ];
}

function pipelineOf(title: string, texts: readonly FilterText[], deps: TestDeps): PipelineInstance {
  const entries = texts.map(({ kind, ...spec }, index) => ({
    name: `f${index}`,
    kind,
    spec: filters.get(kind)?.schema.spec.parse(spec) ?? {},
    upstreams: 'pools' in spec ? { 'pools[0]': answering.name } : {},
  }));
  return buildPipeline(pipelineText({ title, filters: entries }), deps);
}

/** Each host has a route and a pipeline of its own. */
async function measure(routes: number): Promise<number> {
  const deps = new TestDeps(...filters.values());
  deps.upstreams.set(answering.name, answering);
  pipelineOf('first', tenFilters(routes), deps).release();
  const before = await residentMemory();
  const table = new HostTable<PipelineInstance>();
  for (let i = 0; i < routes; i++) {
    const pipeline = pipelineOf(`p${i}`, tenFilters(i), deps);
    const key = `default/r${i}`;
    const content = rule({ hosts: hosts(`h${i}.test`), paths: [path({ pathPrefix: '/' })] });
    const owner = ownerContent({ precedence: { rank: 0, createdAt: '', key } });
    const slot = () => ({ name: pipeline.name, current: pipeline });
    table.set(compileOwner(`owner/HTTPServer/${key}`, owner, [compileRule(`rule/${i}`, content, slot)]));
  }
  const after = await residentMemory();
  if (table.choose('h0.test') === null) throw new Error('routes are missing');
  return (after - before) / 1024 / 1024;
}

/** Pages are released some turns after a collection. */
async function residentMemory(): Promise<number> {
  for (let i = 0; i < 4; i++) {
    await sleep(150);
    globalThis.gc?.();
  }
  return process.memoryUsage.rss();
}

process.send?.(await measure(Number(process.argv[2])));

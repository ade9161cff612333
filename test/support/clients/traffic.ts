// Finished requests as the observer gets them, for tests and benchmarks of stats.

import { connectionRecord } from '#proxy/runtime/worker/connection-record.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

const peer = { address: '192.0.2.1', port: 50_000, localAddress: '192.0.2.2', localPort: 80 };

/** A request for the site `name`, which has one route, one Proxy filter and one server. `more` also applies to the call. */
export function requestTo(name: string, more: Partial<RequestRecord> = {}): RequestRecord {
  const { status = 200, durationMs = 2, error = null } = more;
  const pipeline = `pipeline/default/${name}`;
  const upstream = `upstream/default/${name}/proxy/main`;
  return {
    ...connectionRecord('listener/default/*:80', null, peer),
    owner: `owner/HTTPServer/default/${name}`,
    rule: `rule/HTTPServer/default/${name}/0`,
    pathIndex: 0,
    pipeline,
    pipelineTitle: name,
    method: 'GET',
    target: '/items/12345?page=2',
    authority: `${name}.example`,
    status,
    durationMs,
    bytesIn: 80,
    bytesOut: 110,
    traces: [{ pipeline: name, unit: pipeline, steps: [{ node: 'proxy', result: '', durationMs }] }],
    upstreams: [{ upstream, title: 'proxy#main', endpoint: '10.0.0.1:80', status, durationMs, error }],
    ...more,
  };
}

// Our gateway with a workflow of three dependent calls, written with steps and with builders. The builders do not check
// the statuses of their calls, as steps do, so the builders have less work.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { manifest, pipeline } from '#test/support/fixtures/manifests.ts';
import { easegress } from './easegress.ts';
import type { Peer } from './peer.ts';

type Fields = Readonly<Record<string, unknown>>;

const calls = {
  order: '/order-7',
  user: '/user-{{ .responses.order.JSONBody.user }}',
  team: '/team-{{ .responses.user.JSONBody.team }}',
};

export const withSteps = workflow(
  'steps',
  Object.entries(calls).map(([namespace, template]) => ({ filter: 'proxy', namespace, request: { path: template } })),
  [],
);

export const withBuilders = workflow(
  'builders',
  Object.keys(calls).flatMap((namespace) => [namespace, 'proxy'].map((filter) => ({ filter, namespace }))),
  Object.entries(calls).map(([name, template]) => ({
    name,
    kind: 'RequestBuilder',
    template: `url: ${template.replace(' }}', ' | urlquery }}')}`,
  })),
);

/** Replaces the pipeline that the ordinary gateway has written. */
function workflow(name: string, flow: readonly Fields[], builders: readonly Fields[]): Peer {
  return {
    ...easegress,
    name,
    prepare(args) {
      const command = easegress.prepare(args);
      const filters = [
        { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${args.upstreamPort}` }] }] },
        { name: 'reply', kind: 'ResponseBuilder', sourceNamespace: 'team' },
        ...builders,
      ];
      const text = manifest(pipeline('origin', filters, { flow: [...flow, { filter: 'reply' }] }));
      writeFileSync(path.join(args.dir, 'manifests/origin.yaml'), text);
      return command;
    },
  };
}

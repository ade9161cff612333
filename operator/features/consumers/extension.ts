// The kinds Consumer and Plan, which the filters ConsumerAuth and AIGatewayProxy apply, and the totals of their use.

import type { z } from 'zod';
import type { Extension } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import { ledgers } from '#proxy/common/contract/reports/budgets.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { compileConsumers } from './compile/directory.ts';
import { consumerKind, type ConsumerSpec, planKind, type PlanSpec } from './resources/kinds.ts';

const fields = inGroup('features', {
  consumers: offFlag.describe("read the cluster's Consumers and Plans; those in files are always read"),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof fields>> {}
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's Consumers and Plans are watched. */
    readonly consumers?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    Consumer: ConsumerSpec;
    Plan: PlanSpec;
  }
}

const kinds = [consumerKind, planKind];
const pageNames = Array.from({ length: ledgers.usage.pages }, (_, page) => `usage-${page}`);

export const consumers: Extension = {
  kinds,
  rbac: [
    ...kinds.flatMap((kind) => [readerOf(kind), statusWriterOf(kind, `${kind.kind}s get no conditions`)]),
    {
      scope: 'own',
      group: '',
      resources: ['configmaps'],
      verbs: ['get', 'update'],
      names: pageNames,
      feature: 'consumers',
      why: 'Consumers with a quota get 503',
    },
  ],
  flags: { commands: fields },
  options: (settings) => ({ consumers: settings.consumers }),
  compile: compileConsumers,
  async start(context) {
    if (context.cluster !== null && !context.settings.consumers) return {};
    return (await import('./usage.ts')).startUsage(context, pageNames);
  },
};

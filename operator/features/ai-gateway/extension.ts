// The AI gateway: the kind AIGatewayController, which the filter AIGatewayProxy serves.

import type { z } from 'zod';
import { provide } from '#operator/compile/engine/graph.ts';
import { filterExpansions } from '#operator/compile/hooks.ts';
import type { Extension } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { keyOf } from '#operator/resources/object.ts';
import { configMapsIn } from '#operator/resources/references.ts';
import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { controllerCell, controllers, expansion } from './compile/controllers.ts';
import { budgetedConsumers } from './compile/price-warnings.ts';
import { controllerKind, type ControllerSpec, readController } from './resources/controller.ts';

const fields = inGroup('features', {
  aiGateway: offFlag.describe("read the cluster's AIGatewayControllers; those in files are always read"),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof fields>> {}
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's AIGatewayControllers are watched. */
    readonly aiGateway?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    AIGatewayController: ControllerSpec;
  }
}

const kind: ResourceKind = {
  ...controllerKind,
  enabled: (options) => options.aiGateway === true,
  read: ({ spec }) => readController(spec),
  references: ({ spec, namespace }) => configMapsIn(spec, namespace),
  sources: (spec) => sourcesIn(controllerKind.schema, spec),
};

export const aiGateway: Extension = {
  kinds: [kind],
  rbac: [
    readerOf(kind),
    statusWriterOf(kind, 'AIGatewayControllers get no conditions'),
    {
      scope: 'own',
      group: '',
      resources: ['configmaps'],
      verbs: ['get', 'update'],
      names: ['ai-budgets'],
      feature: 'aiGateway',
      why: 'consumers with a budget for a day or month get 503',
    },
  ],
  flags: { commands: fields },
  options: (settings) => ({ aiGateway: settings.aiGateway }),
  compile: {
    outputs: { AIGatewayController: controllerCell },
    claims(object, { add }) {
      const { namespace, name, createdAt } = object;
      if (object.kind === 'Consumer' && object.spec.budget !== undefined)
        add(budgetedConsumers, { key: namespace, member: name, value: keyOf(object) });
      if (object.kind === kind.kind) add(controllers, { key: namespace, member: `${createdAt} ${name}`, value: name });
    },
    provides: [provide(filterExpansions, expansion)],
  },
  async start(context) {
    if (context.cluster !== null && !context.settings.aiGateway) return {};
    const budgets = (await import('./budgets.ts')).startBudgets(context);
    return { ...budgets, routes: async (control) => (await import('./routes.ts')).aiRoutes(control) };
  },
};

// The web application firewall: the kind WAFController, whose rule groups the filter WAF runs.

import type { z } from 'zod';
import { provide } from '#operator/compile/engine/graph.ts';
import { filterExpansions } from '#operator/compile/hooks.ts';
import type { Extension } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { configMapsIn } from '#operator/resources/references.ts';
import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { controllerCell, controllers, expansion } from './compile/rule-groups.ts';
import { controllerKind, type ControllerSpec, readController } from './resources/controller.ts';

const fields = inGroup('features', {
  waf: offFlag.describe("apply ModSecurity annotations, and read the cluster's WAFControllers"),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof fields>> {}
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's WAFControllers are watched. */
    readonly waf?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    WAFController: ControllerSpec;
  }
}

const kind: ResourceKind = {
  ...controllerKind,
  enabled: (options) => options.waf === true,
  read: ({ spec }) => readController(spec),
  references: ({ spec, namespace }) => configMapsIn(spec, namespace),
  sources: (spec) => sourcesIn(controllerKind.schema, spec),
};

export const waf: Extension = {
  kinds: [kind],
  rbac: [readerOf(kind), statusWriterOf(kind, 'WAFControllers get no conditions')],
  flags: { commands: fields },
  options: (settings) => ({ waf: settings.waf }),
  compile: {
    outputs: { WAFController: controllerCell },
    claims(object, { add }) {
      if (object.kind !== 'WAFController') return;
      const { namespace, name, createdAt, spec } = object;
      const keys = spec.ruleGroups.map((group) => `${namespace}/${group.name}`);
      for (const key of keys.length > 0 ? keys : [namespace])
        add(controllers, { key, member: `${createdAt} ${name}`, value: name });
    },
    provides: [provide(filterExpansions, expansion)],
  },
};

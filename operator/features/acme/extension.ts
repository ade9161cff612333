// Certificates by ACME (RFC 8555). Compile decides which names need one, the leader orders them, and every operator publishes
// certificates and challenges from the same storage.
//
//   compile/ ─▶ wanted names ─▶ renewer.ts ─▶ orders/ ◀─▶ CA
//      ▲                           │             │
//      └──── certificates, challenges ◀──── storage/

import { z } from 'zod';
import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { autoCertSources } from '#operator/compile/hooks.ts';
import type { Extension } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { configMapsIn } from '#operator/resources/references.ts';
import {
  type PendingChallenge,
  certificatesFor,
  problemKind,
  problems,
  pendingChallenges,
  challengeKind,
} from './compile/certificates.ts';
import { managerCell, managers } from './compile/managers.ts';
import { type ManagerSpec, managerKind, readManager } from './resources/manager.ts';

const fields = inGroup('features', {
  acme: offFlag.describe("read the cluster's AutoCertManagers; those in files are always read"),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof fields>> {}
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's AutoCertManagers are watched. */
    readonly acme?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    AutoCertManager: ManagerSpec;
  }
}

const kind: ResourceKind = {
  ...managerKind,
  enabled: (options) => options.acme === true,
  alwaysListed: true,
  read: ({ spec }) => readManager(spec),
  references: ({ spec, namespace }) => configMapsIn(spec, namespace),
  sources: (spec) => sourcesIn(managerKind.schema, spec),
};

export const acme: Extension = {
  kinds: [kind],
  rbac: [
    readerOf(kind),
    statusWriterOf(kind, 'AutoCertManagers get no conditions'),
    {
      scope: 'own',
      group: '',
      resources: ['secrets'],
      verbs: ['list', 'watch', 'update', 'delete'],
      feature: 'acme',
      why: 'no certificate is ordered, because it could not be stored',
    },
  ],
  flags: { commands: fields },
  options: (settings) => ({ acme: settings.acme }),
  compile: {
    outputs: { AutoCertManager: managerCell },
    // The cast is safe: only inventory.ts creates objects of this kind.
    inputs: {
      [challengeKind]: (graph, key, spec) => graph.set(pendingChallenges, key, spec as PendingChallenge | null),
      [problemKind]: (graph, key, spec) => graph.set(problems, key, spec),
    },
    claims(object, { add }) {
      if (object.kind !== 'AutoCertManager') return;
      add(managers, { key: object.namespace, member: `${object.createdAt} ${object.name}`, value: object.name });
    },
    provides: [provide(autoCertSources, certificatesFor)],
  },
  async start(context) {
    return context.cluster !== null && !context.settings.acme ? {} : (await import('./start.ts')).startAcme(context);
  },
};

// Import rules of the control plane.

import { contract, filterSchemas, type Room } from './room.ts';

export const operatorRooms: Readonly<Record<string, Room>> = {
  // Translates annotations of ingress-nginx into fields of our own pipelines.
  'operator/dialects/ingress/nginx/annotations': {
    rooms: [...filterSchemas, ...contract],
    pure: true,
  },
  // Translates the Ingresses of Knative into rules and weighted backends.
  'operator/dialects/knative': { rooms: ['operator/resources', ...contract], pure: true },
  'operator/resources': {
    rooms: [
      'operator/dialects/ingress/nginx/annotations',
      'proxy/common/primitives',
      'proxy/common/contract',
      ...filterSchemas,
    ],
    packages: ['zod'],
  },
  'operator/features/functions/resources/cron-schedule.ts': { rooms: [], packages: ['croner'] },
  'operator/features/functions/resources/code.ts': {
    rooms: ['proxy/common/primitives'],
    packages: ['@babel/parser', 'lru-cache'],
  },
  'operator/kubernetes': { rooms: ['operator/resources', 'proxy/common/process', ...contract] },
  'operator/kubernetes/access.ts': { rooms: ['operator/resources', 'operator/control/tenancy/shard.ts'] },
  'operator/kubernetes/client/kubeconfig.ts': {
    rooms: [
      'operator/kubernetes',
      'operator/resources/yaml/text.ts',
      'operator/resources/yaml/yaml.ts',
      'proxy/common/primitives',
    ],
  },
  'operator/control/sources': { rooms: ['operator/resources', ...contract] },
  'operator/control/sources/kubernetes.ts': {
    rooms: [
      'operator/dialects/ingress/nginx/annotations/options.ts',
      'operator/control/sources',
      'operator/kubernetes',
      'operator/resources',
      'proxy/common/process',
      ...contract,
    ],
  },
  'operator/resources/yaml/yaml.ts': {
    rooms: ['operator/resources/yaml/yaml-reasons.ts', 'operator/resources', ...contract],
    packages: ['js-yaml'],
  },
  'operator/control/sources/field-lines.ts': {
    rooms: ['operator/resources/yaml/yaml.ts', 'operator/resources'],
    packages: ['js-yaml'],
  },
  'operator/control/sources/watch-metrics.ts': {
    rooms: ['operator/control/sources', 'operator/kubernetes', 'proxy/common/process'],
  },
  'operator/control': { rooms: ['operator/resources', 'operator/control/sources/object-event.ts', ...contract] },
  'operator/compile': {
    rooms: [
      'operator/dialects/knative',
      'operator/dialects/ingress/nginx/annotations',
      'operator/resources',
      'operator/control',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
    pure: true,
  },
  'operator/control/status': {
    rooms: [
      'operator/resources',
      'operator/control/sources/field-lines.ts',
      'operator/control',
      'operator/compile/result.ts',
      ...contract,
    ],
  },
  // Builds the status of Gateway API kinds from the facts that compile provides.
  'operator/dialects/gateway-api/status': {
    rooms: [
      'operator/dialects/gateway-api/compile/facts.ts',
      'operator/compile/result.ts',
      'operator/resources',
      'operator/control/status',
      'operator/control',
      ...contract,
    ],
  },
  'operator/dialects/knative/status.ts': {
    rooms: ['operator/dialects/knative/options.ts', 'operator/control/status', ...contract],
    packages: ['zod'],
  },
  'operator/control/status/writing': {
    rooms: [
      'operator/dialects/knative/options.ts',
      'operator/dialects/ingress/nginx/annotations/options.ts',
      'operator/control/status',
      'operator/control',
      'operator/kubernetes',
      'operator/resources',
      'operator/dialects/gateway-api/compile/facts.ts',
      'operator/compile/result.ts',
      'proxy/common/process',
      ...contract,
    ],
  },
  'operator/control/status/conditions.ts': {
    rooms: ['operator/control/status', 'operator/resources', 'operator/compile/result.ts', ...contract],
    pure: true,
  },
  // The Services of Gateways with addresses of their own.
  'operator/dialects/gateway-api/services': {
    rooms: [
      'operator/dialects/gateway-api/compile/facts.ts',
      'operator/kubernetes',
      'operator/resources',
      'operator/control/status/writing/addresses.ts',
      'operator/kubernetes/writes/write-queue.ts',
      'proxy/common/primitives',
      'proxy/common/process',
    ],
    packages: ['zod'],
  },
  // Stores which namespace holds a host under `tenancy: strict`.
  'operator/control/tenancy': {
    rooms: [
      'operator/compile/result.ts',
      'operator/compile/tenancy',
      'operator/kubernetes',
      'operator/control/sources/object-event.ts',
      'proxy/common/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Revisions, workloads, scaling, cron triggers and status of functions.
  'operator/features/functions/controller': {
    rooms: [
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/control/sources/object-event.ts',
      'operator/control/status',
      'operator/kubernetes/writes/write-queue.ts',
      'operator/control',
      'proxy/common/process',
      ...contract,
    ],
  },
  // Watches service registries, and announces Services in them.
  'operator/features/registries/discovery': {
    rooms: [
      'operator/kubernetes/writes/event-body.ts',
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/control/sources/object-event.ts',
      'operator/control/status',
      'operator/control',
      'proxy/common/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/fleet/publish': {
    rooms: [
      'operator/compile/result.ts',
      'operator/fleet/publish/acks.ts',
      'proxy/common/process',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/control/admission': {
    rooms: [
      'operator/dialects/ingress/nginx/annotations/options.ts',
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/control/sources/documents.ts',
      'proxy/common/process',
      ...contract,
    ],
    packages: ['fastify', 'zod'],
  },
  // Traffic statistics, merged across all proxies.
  'operator/admin/traffic': { rooms: ['operator/compile/result.ts', 'operator/fleet/publish', ...contract] },
  // What `easegress top` shows, and the status of objects in Easegress's format.
  'operator/admin/traffic': {
    rooms: [
      'operator/compile/result.ts',
      'operator/admin/traffic',
      'operator/fleet/publish',
      'operator/resources',
      'operator/control/status',
      'operator/control',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Easegress's REST API over a folder of manifests.
  'operator/admin/api': {
    rooms: [
      'operator/control/admission/edit-validator.ts',
      'operator/compile',
      'operator/admin/console/access/local-guard.ts',
      'operator/features/mqtt/api/routes.ts',
      'operator/fleet/publish',
      'operator/resources',
      'operator/control/sources',
      'operator/control/status',
      'operator/control',
      'operator/admin/traffic/easegress-status.ts',
      'proxy/common/process',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['fastify', 'zod'],
  },
  // The HTTP interface that publishes MQTT messages, and lists and ends sessions.
  'operator/features/mqtt/api': {
    rooms: [
      'operator/admin/api/route.ts',
      'operator/admin/api/server.ts',
      'operator/admin/console/refusal.ts',
      'operator/admin/console/access/token-sign-in.ts',
      'operator/fleet/publish',
      'operator/control',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/features/purge': {
    rooms: [
      'operator/compile/result.ts',
      'operator/kubernetes',
      'operator/fleet/publish',
      'operator/resources',
      'operator/startup/settings',
      'operator/kubernetes/writes/event-body.ts',
      'operator/control',
      'proxy/common/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Explains a request, and collects failures and samples from proxies.
  'operator/admin/explain': {
    rooms: [
      'operator/control/status/status.ts',
      'operator/commands',
      'operator/compile',
      'operator/fleet/publish/ask-fleet.ts',
      'operator/resources',
      ...contract,
    ],
  },
  'operator/commands': {
    rooms: [
      'operator/admin/console',
      'operator/dialects/ingress/nginx/annotations',
      'operator/features/purge/messages.ts',
      'operator/features/mesh/instances/instances.ts',
      'operator/control/tenancy',
      'operator/admin/traffic',
      'operator/compile',
      'operator/startup/settings',
      'operator/kubernetes',
      'operator/resources',
      'operator/control/sources',
      'operator/control/status',
      'operator/control',
      'proxy/common/process',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
  },
  // The generated filter imports the package.
  'operator/commands/new/filter.ts': { rooms: ['operator/commands/new/project.ts'], packages: ['easegress'] },
  // The API server verifies the identity of proxies and replicas.
  'operator/fleet/identity': {
    rooms: ['operator/fleet/publish', 'operator/kubernetes', 'proxy/common/process', ...contract],
  },
  'operator/features/mesh/identity': {
    rooms: ['operator/fleet/publish', 'operator/fleet/identity', 'proxy/common/process', ...contract],
    packages: ['zod'],
  },
  'operator/fleet/identity/signed-token.ts': {
    rooms: ['operator/fleet/identity', 'operator/kubernetes', 'proxy/common/primitives'],
    packages: ['jose'],
  },
  // The console's page runs in a browser. It knows the operator only by the types of the console's API.
  'operator/admin/console/page': {
    rooms: ['operator/admin/console/api.ts', 'proxy/common/contract/filter-fields.ts'],
    packages: ['preact', 'uplot', '@dagrejs/dagre'],
  },
  'operator/admin/console/page-build.ts': { rooms: [], packages: ['esbuild'] },
  'operator/admin/console/page-files.ts': { rooms: ['operator/admin/console/page-build.ts'] },
  // Starts the components of the operator, with one file per component.
  'operator/startup': { rooms: ['operator', 'proxy/common/process', 'proxy/common/primitives'] },
  'operator/features/mesh/accounts.ts': { rooms: ['operator', ...contract] },
  'operator/features/mesh/start.ts': { rooms: ['operator', 'proxy/common/process', ...contract] },
  'operator/features/functions/start.ts': { rooms: ['operator', 'proxy/common/process', ...contract] },
  'operator/fleet/replicas': {
    rooms: [
      'operator/kubernetes',
      'operator/fleet/publish',
      'operator/fleet/publish/acks.ts',
      'operator/compile/result.ts',
      'proxy/common/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/control/admission/edit-validator.ts': {
    rooms: [
      'operator/control/admission/own-findings.ts',
      'operator/compile',
      'operator/resources',
      'operator/control/sources/file-table.ts',
      ...contract,
    ],
  },
  // The server of the web console. It reads the state of the other components and changes nothing.
  'operator/admin/console': {
    rooms: ['operator', 'proxy/common/process', ...contract],
    packages: ['zod', 'lru-cache'],
  },
  // The instances that sidecars outside Kubernetes announce.
  'operator/features/mesh/instances': {
    rooms: [
      'operator/control/loop',
      'operator/fleet/publish',
      'operator/resources',
      'operator/control/sources/object-event.ts',
      'operator/control',
      'proxy/common/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // The runner of inline functions as a child process.
  'operator/features/functions': {
    rooms: [
      'operator/compile/result.ts',
      'operator/fleet/publish',
      'operator/resources',
      'operator/control',
      'proxy/common/process',
      ...contract,
    ],
  },
  // Compiles changed objects and passes the result to publish and status.
  'operator/control/loop': { rooms: ['operator', 'proxy/common/process', ...contract] },
  'operator/main.ts': { rooms: ['operator', 'proxy/common/process', ...contract] },
  // Flags and environment variables of the operator, and the options that each part derives from them.
  'operator/startup/settings': {
    rooms: [
      'operator/features/mesh/injection/options.ts',
      'operator/admin/console/access/local-guard.ts',
      'operator/dialects/gateway-api/services/options.ts',
      'operator/dialects/knative/options.ts',
      'operator/dialects/ingress/nginx/annotations',
      'operator/compile',
      'operator/resources',
      'operator/control/status/writing/addresses.ts',
      'proxy/common/primitives',
      'proxy/common/process',
    ],
    packages: ['zod'],
  },
  // Connects the operator and the proxy when they run in one process.
  'operator/commands/run/local-source.ts': {
    rooms: ['operator/fleet/publish', 'proxy/common/process', 'proxy/runtime/sources'],
  },
  // The only file that imports both mains.
  'operator/cli.ts': { rooms: ['operator', 'proxy'] },
};

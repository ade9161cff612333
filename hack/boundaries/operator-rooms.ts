// Import rules of the control plane.

import { contract, filterSchemas, type Room } from './room.ts';

export const operatorRooms: Readonly<Record<string, Room>> = {
  // Translates annotations of ingress-nginx into fields of our own pipelines.
  'operator/nginx': {
    rooms: [...filterSchemas, ...contract],
    pure: true,
  },
  // Translates the Ingresses of Knative into rules and weighted backends.
  'operator/knative': { rooms: ['operator/resources', ...contract], pure: true },
  'operator/resources': {
    rooms: ['operator/nginx', 'proxy/primitives', 'proxy/contract', ...filterSchemas],
    packages: ['zod'],
  },
  'operator/resources/function/cron-schedule.ts': { rooms: [], packages: ['croner'] },
  'operator/resources/function/code.ts': { rooms: ['proxy/primitives'], packages: ['@babel/parser', 'lru-cache'] },
  'operator/kubernetes': { rooms: ['operator/resources', 'proxy/process', ...contract] },
  'operator/kubernetes/access.ts': { rooms: ['operator/resources', 'operator/tenancy/shard.ts'] },
  'operator/kubernetes/kubeconfig.ts': {
    rooms: ['operator/kubernetes', 'operator/sources/text.ts', 'operator/sources/yaml.ts', 'proxy/primitives'],
  },
  'operator/sources': { rooms: ['operator/resources', ...contract] },
  'operator/sources/kubernetes.ts': {
    rooms: [
      'operator/nginx/options.ts',
      'operator/sources',
      'operator/kubernetes',
      'operator/resources',
      'proxy/process',
      ...contract,
    ],
  },
  'operator/sources/yaml.ts': {
    rooms: ['operator/sources/yaml-reasons.ts', 'operator/resources', ...contract],
    packages: ['js-yaml'],
  },
  'operator/sources/field-lines.ts': {
    rooms: ['operator/sources/yaml.ts', 'operator/resources'],
    packages: ['js-yaml'],
  },
  'operator/sources/watch-metrics.ts': { rooms: ['operator/sources', 'operator/kubernetes', 'proxy/process'] },
  'operator/store': { rooms: ['operator/resources', 'operator/sources/object-event.ts', ...contract] },
  'operator/compile': {
    rooms: [
      'operator/knative',
      'operator/nginx',
      'operator/resources',
      'operator/store',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
    pure: true,
  },
  'operator/status': {
    rooms: [
      'operator/resources',
      'operator/sources/field-lines.ts',
      'operator/store',
      'operator/compile/result.ts',
      ...contract,
    ],
  },
  // Builds the status of Gateway API kinds from the facts that compile provides.
  'operator/status/gateway': {
    rooms: [
      'operator/compile/gateway-facts.ts',
      'operator/compile/result.ts',
      'operator/resources',
      'operator/status',
      'operator/store',
      ...contract,
    ],
  },
  'operator/status/writing/knative-status.ts': {
    rooms: ['operator/knative/options.ts', 'operator/status', ...contract],
    packages: ['zod'],
  },
  'operator/status/writing': {
    rooms: [
      'operator/knative/options.ts',
      'operator/nginx/options.ts',
      'operator/status',
      'operator/store',
      'operator/kubernetes',
      'operator/resources',
      'operator/compile/gateway-facts.ts',
      'operator/compile/result.ts',
      'proxy/process',
      ...contract,
    ],
  },
  'operator/status/conditions.ts': {
    rooms: ['operator/status', 'operator/resources', 'operator/compile/result.ts', ...contract],
    pure: true,
  },
  // The Services of Gateways with addresses of their own.
  'operator/gateways': {
    rooms: [
      'operator/compile/gateway-facts.ts',
      'operator/kubernetes',
      'operator/resources',
      'operator/status/writing/addresses.ts',
      'operator/status/writing/write-queue.ts',
      'proxy/primitives',
      'proxy/process',
    ],
    packages: ['zod'],
  },
  // Stores which namespace holds a host under `tenancy: strict`.
  'operator/tenancy': {
    rooms: [
      'operator/compile/result.ts',
      'operator/compile/tenancy',
      'operator/kubernetes',
      'operator/sources/object-event.ts',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Revisions, workloads, scaling, cron triggers and status of functions.
  'operator/functions': {
    rooms: [
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources/object-event.ts',
      'operator/status',
      'operator/status/writing/write-queue.ts',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
  },
  // Watches service registries, and announces Services in them.
  'operator/registries': {
    rooms: [
      'operator/status/writing/event-body.ts',
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources/object-event.ts',
      'operator/status',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/publish': {
    rooms: ['operator/compile/result.ts', 'operator/status/acks.ts', 'proxy/process', ...filterSchemas, ...contract],
    packages: ['zod'],
  },
  'operator/admission': {
    rooms: [
      'operator/nginx/options.ts',
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources/documents.ts',
      'proxy/process',
      ...contract,
    ],
    packages: ['fastify', 'zod'],
  },
  // Traffic statistics, merged across all proxies.
  'operator/figures': { rooms: ['operator/compile/result.ts', 'operator/publish', ...contract] },
  // What `easegress top` shows, and the status of objects in Easegress's format.
  'operator/top': {
    rooms: [
      'operator/compile/result.ts',
      'operator/figures',
      'operator/publish',
      'operator/resources',
      'operator/status',
      'operator/store',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Easegress's REST API over a folder of manifests.
  'operator/admin-api': {
    rooms: [
      'operator/admission/edit-judge.ts',
      'operator/compile',
      'operator/console/local-guard.ts',
      'operator/mqtt-api/routes.ts',
      'operator/publish',
      'operator/resources',
      'operator/sources',
      'operator/status',
      'operator/store',
      'operator/top/easegress-status.ts',
      'proxy/process',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['fastify', 'zod'],
  },
  // The HTTP interface that publishes MQTT messages, and lists and ends sessions.
  'operator/mqtt-api': {
    rooms: [
      'operator/admin-api/route.ts',
      'operator/admin-api/server.ts',
      'operator/console/refusal.ts',
      'operator/console/token-sign-in.ts',
      'operator/publish',
      'operator/store',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/purge': {
    rooms: [
      'operator/compile/result.ts',
      'operator/kubernetes',
      'operator/publish',
      'operator/resources',
      'operator/settings',
      'operator/status/writing/event-body.ts',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Explains a request, and collects failures and samples from proxies.
  'operator/why': {
    rooms: [
      'operator/status/status.ts',
      'operator/commands',
      'operator/compile',
      'operator/publish/ask-fleet.ts',
      'operator/resources',
      ...contract,
    ],
  },
  'operator/commands': {
    rooms: [
      'operator/console',
      'operator/nginx',
      'operator/purge/messages.ts',
      'operator/sidecars/instances.ts',
      'operator/tenancy',
      'operator/top',
      'operator/compile',
      'operator/settings',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources',
      'operator/status',
      'operator/store',
      'proxy/process',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
  },
  // The generated filter imports the package.
  'operator/commands/new/filter.ts': { rooms: ['operator/commands/new/project.ts'], packages: ['easegress'] },
  // The API server verifies the identity of proxies and replicas.
  'operator/publish/identity': {
    rooms: ['operator/publish', 'operator/kubernetes', 'proxy/process', ...contract],
  },
  'operator/publish/mesh-identity': {
    rooms: ['operator/publish', 'operator/publish/identity', 'proxy/process', ...contract],
    packages: ['zod'],
  },
  'operator/publish/identity/signed-token.ts': {
    rooms: ['operator/publish/identity', 'operator/kubernetes', 'proxy/primitives'],
    packages: ['jose'],
  },
  // The console's page runs in a browser. It knows the operator only by the types of the console's API.
  'operator/console/page': {
    rooms: ['operator/console/api.ts', 'proxy/contract/filter-fields.ts'],
    packages: ['preact', 'uplot', '@dagrejs/dagre'],
  },
  'operator/console/page-build.ts': { rooms: [], packages: ['esbuild'] },
  'operator/console/page-files.ts': { rooms: ['operator/console/page-build.ts'] },
  // Starts the components of the operator, with one file per component.
  'operator/startup': { rooms: ['operator', 'proxy/process', 'proxy/primitives'] },
  'operator/startup/mesh-accounts.ts': { rooms: ['operator', ...contract] },
  'operator/startup/open-mesh-identity.ts': { rooms: ['operator', 'proxy/process', ...contract] },
  'operator/startup/open-functions.ts': { rooms: ['operator', 'proxy/process', ...contract] },
  'operator/peers': {
    rooms: [
      'operator/kubernetes',
      'operator/publish',
      'operator/status/acks.ts',
      'operator/compile/result.ts',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/admission/edit-judge.ts': {
    rooms: [
      'operator/admission/own-findings.ts',
      'operator/compile',
      'operator/resources',
      'operator/sources/file-table.ts',
      ...contract,
    ],
  },
  // The server of the web console. It reads the state of the other components and changes nothing.
  'operator/console': { rooms: ['operator', 'proxy/process', ...contract], packages: ['zod', 'lru-cache'] },
  // The instances that sidecars outside Kubernetes announce.
  'operator/sidecars': {
    rooms: [
      'operator/loop',
      'operator/publish',
      'operator/resources',
      'operator/sources/object-event.ts',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // The runner of inline functions as a child process.
  'operator/runner': {
    rooms: [
      'operator/compile/result.ts',
      'operator/publish',
      'operator/resources',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
  },
  // Compiles changed objects and passes the result to publish and status.
  'operator/loop': { rooms: ['operator', 'proxy/process', ...contract] },
  'operator/main.ts': { rooms: ['operator', 'proxy/process', ...contract] },
  // Flags and environment variables of the operator, and the options that each part derives from them.
  'operator/settings': {
    rooms: [
      'operator/admission/injection/options.ts',
      'operator/console/local-guard.ts',
      'operator/gateways/options.ts',
      'operator/knative/options.ts',
      'operator/nginx',
      'operator/compile',
      'operator/resources',
      'operator/status/writing/addresses.ts',
      'proxy/primitives',
      'proxy/process',
    ],
    packages: ['zod'],
  },
  // Connects the operator and the proxy when they run in one process.
  'operator/startup/local-source.ts': { rooms: ['operator/publish', 'proxy/process', 'proxy/sources'] },
  // The only file that imports both mains.
  'operator/cli.ts': { rooms: ['operator', 'proxy'] },
};

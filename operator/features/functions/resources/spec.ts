// FunctionSpec: code or an image behind a URL. The fields in template.ts define a revision; those in this file apply to
// all revisions at once. read-function.ts checks how they fit together.

import { z } from 'zod';
import { parseDestination } from '#proxy/common/primitives/net/destinations.ts';
import { asyncSchema, coldStartSchema, functionRetrySchema, requestChangesSchema } from '#proxy/filters/schemas.ts';
import { durationField, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, map, methodList, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import { literalPath } from '#proxy/common/primitives/schema/syntax.ts';
import { defaultClassName } from '#operator/resources/class-name.ts';
import { templateFields } from './template.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { celRules } from '#operator/resources/validation/rule.ts';

const pathField = (description: string) =>
  text(description, 1024).refine((path) => /^\/[^\s?#]*$/.test(path), {
    error: 'a path that starts with `/`, without spaces, `?` or `#`',
  });

const hostField = text('Host name, or a wildcard for one label, such as `*.example.com`.', 253).refine(
  (host) => /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*$/.test(hostName(host)),
  { error: 'a host such as `hello.example.com` or `*.example.com`' },
);

const destinationField = text('Host and port. The host may be a wildcard for one label, or a CIDR.', 260).refine(
  (destination) => parseDestination(destination) !== null,
  { error: 'a host and a port, such as `db:5432`, `*.example.com:5432`, `10.0.0.0/8:6379` or `[fd00::1]:6379`' },
);

const streamIdleField = durationField(
  'Ends a response body after this long without data. `timeout` then only applies until the response starts.',
).refine(
  (configured) => {
    const ms = parseDuration(configured);
    return ms === null || (ms !== 0 && ms <= 24 * 3_600_000);
  },
  { error: 'more than `0s` and at most `24h`' },
);

const { method, host, path, header } = requestChangesSchema.shape;

export const routeSchema = z.strictObject({
  hosts: list(hostField, 32, 'Hosts of the function. Empty means all hosts that nothing else serves.')
    .meta({ protects: true })
    .default([]),
  path: pathField(
    'Path of the function. Default: `/` if `hosts` is set, else `/fn/<namespace>/<name>`, unless the function is a cron job or is protected elsewhere.',
  )
    .optional()
    .meta({ restricts: true })
    .meta(literalPath({ prefix: 'path' })),
  pathType: z
    .enum(['Prefix', 'Exact'])
    .meta({ description: 'Whether paths below `path` also match, as in an Ingress.' })
    .default('Prefix')
    .meta({ restricts: true }),
  methods: methodList('Methods that the function accepts. Empty accepts all.').meta({ protects: true }).default([]),
  stripPrefix: flag('Removes `path` from the request, so that the function sees only the rest.').default(true),
  visibility: z
    .enum(['public', 'cluster', 'none'])
    .meta({
      description:
        'With `cluster`, only the private port of the proxies serves the route. With `none` there is no route, and only pipelines can call the function.',
      protects: true,
    })
    .default('public'),
  tls: z
    .strictObject({ secretName: requiredText('Name of a TLS Secret in the same namespace.', 253) })
    .meta({ description: 'Certificate for `hosts`. Plain HTTP requests are then redirected to HTTPS.' })
    .optional(),
  requestAdaptor: z
    .strictObject({ method, host, path, header })
    .meta({ description: 'Changes the request before the function gets it, like the filter RequestAdaptor.' })
    .optional(),
  pipelineRef: z
    .strictObject({ name: requiredText('Name of a Pipeline in the same namespace.', 253) })
    .meta({
      description:
        'Pipeline that runs first, for example to authenticate. If it ends the flow, the function is not called.',
      protects: true,
    })
    .optional(),
});

const scaleSchema = z
  .strictObject({
    min: integer('Instances that always run. With 0, an idle function has none.', 0, 1000).default(0),
    max: integer('Maximum number of instances; 0 means no limit of its own.', 0, 1000).default(0),
    metric: z
      .enum(['concurrency', 'rps', 'cpu'])
      .meta({ description: 'What to scale by: requests in progress, requests per second, or CPU use in percent.' })
      .default('concurrency'),
    target: integer('Value of the metric that one instance can handle.', 1, 1_000_000).default(50),
    utilization: integer('Percentage of `target` to aim for, which leaves room for bursts.', 1, 100).default(70),
    idleTimeout: durationField('Time without requests before the last instance stops.').default('60s'),
    window: durationField('Period over which the metric is averaged.').default('60s'),
    initial: integer('Instances with which a new revision starts.', 1, 1000).default(1),
  })
  .meta({
    description: 'Number of instances.',
    ...celRules({
      rule: '!has(self.min) || !has(self.max) || self.max == 0 || self.min <= self.max',
      message: '`min` is higher than `max`; lower `min` or raise `max`',
    }),
  });

const triggerSchema = z.strictObject({
  cron: z
    .strictObject({
      schedule: requiredText('When to call the function, in the five fields of cron, such as `*/5 * * * *`.', 256),
      timezone: requiredText('Time zone of the schedule, such as `Europe/Berlin`.', 64).default('UTC'),
      data: text('Body of the request.', 65_536).default(''),
    })
    .meta({ description: 'Calls the function on a schedule.' })
    .optional(),
  cloudEvents: z
    .strictObject({
      path: pathField('Path of these events, as the function sees it. Default: any.').optional(),
      filters: list(
        map(text('Value of the attribute. A trailing `*` matches any rest.'), 16, 'Attributes that must all match.'),
        32,
        'An event must match one of these. Empty matches all events.',
      ).default([]),
    })
    .meta({ description: 'Selects the CloudEvents for which an inline function is called.' })
    .optional(),
});

const trafficSchema = z.strictObject({
  revision: requiredText('Name of a revision, such as `hello-00001`.', 253).optional(),
  latest: flag('Means the newest revision that has become ready, instead of `revision`.').default(false),
  percent: integer('Share of the requests.', 0, 100).default(0),
  tag: text('Makes the revision reachable at `<tag>-<host>`, and with the header `Knative-Serving-Tag`.', 32)
    .refine((tag) => /^[a-z](?:[a-z\d-]*[a-z\d])?$/.test(tag), {
      error: 'lower-case letters, digits and `-`, starting with a letter',
    })
    .optional(),
});

export const functionSpecSchema = z
  .strictObject({
    className: text('Class of the gateway that serves this object.', 253).default(defaultClassName),
    ...templateFields,
    destinations: list(
      destinationField,
      64,
      'Where inline code may connect with `node:net` and `node:tls`, as database clients do. `fetch` needs no entry.',
    ).default([]),
    route: routeSchema.meta({ description: 'Requests that reach the function.', protects: true }).prefault({}),
    scale: scaleSchema.prefault({}),
    concurrency: integer(
      'Requests that one instance handles at a time; 0 means no limit. For containers it applies to each proxy.',
      0,
      100_000,
    ).default(0),
    timeout: durationField('Time limit for a call, at most 15 minutes. The client then gets 504.').default('30s'),
    streamIdleTimeout: streamIdleField.optional(),
    coldStart: coldStartSchema.prefault({}),
    retry: functionRetrySchema.prefault({}),
    async: asyncSchema.prefault({}),
    triggers: list(triggerSchema, 16, 'Schedules and events that call the function.').default([]),
    traffic: list(
      trafficSchema,
      16,
      'Splits requests between revisions; the shares must add up to 100. Empty sends all to the latest.',
    ).default([]),
    revisionHistoryLimit: integer('Old revisions to keep, besides those in use.', 0, 100).default(5),
    state: z
      .enum(['running', 'stopped'])
      .meta({ description: 'A stopped function has no instances and answers 503.', protects: true })
      .default('running'),
    knative: z
      .strictObject({
        ingressClass: text("Ingress class of the Knative Service. Default: Knative's own default.", 253).default(''),
        annotations: map(text('Value.', 4096), 32, 'Further annotations for the revisions in Knative.').default({}),
        hostSuffix: requiredText('Proxies call the Knative Service at `<name>.<namespace>.<hostSuffix>`.', 128)
          .refine((suffix) => /^(?:[a-z\d-]+\.)*[a-z][a-z\d-]*$/.test(suffix) && URL.canParse(`http://${suffix}`), {
            error: 'a domain such as `svc.cluster.local`',
          })
          .default('svc.cluster.local'),
      })
      .meta({ description: 'Settings for `runtime: knative`.' })
      .prefault({}),
  })
  .meta(
    celRules({
      rule: 'self.runtime == oldSelf.runtime',
      message: '`runtime` cannot be changed; delete the function and create it again',
    }),
  );

export type FunctionFields = z.infer<typeof functionSpecSchema>;
export type FunctionRoute = z.infer<typeof routeSchema>;

export type FunctionSpec = FunctionFields & {
  /** A field is invalid, so the route answers 503 and the revisions stay as they are. Invalid fields have their defaults. */
  readonly refused: boolean;
};

const count = (description: string) => integer(description, 0, 2_147_483_647);

const statusSchema = z
  .strictObject({
    observedGeneration: z.int().min(0).meta({ description: 'Generation of the object that the status describes.' }),
    url: text('URL of the function.', 2048),
    addresses: list(text('URL.', 2048), 1024, 'All URLs of the function.'),
    replicas: count('Instances that exist.'),
    readyReplicas: count('Instances that are ready.'),
    latestCreatedRevision: text('Newest revision.', 253),
    latestReadyRevision: text('Newest revision that has become ready.', 253),
    traffic: list(trafficSchema, 16, 'How requests are split at present.'),
    state: text('Summary in the terms of Easegress: `initial`, `active`, `inactive` or `failed`.', 32),
  })
  .partial();

export const functionKind = {
  kind: 'FunctionSpec',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'functionspecs',
  singular: 'functionspec',
  shortNames: ['functions', 'function', 'egfn'],
  body: 'spec',
  optional: 'functions are not served',
  status: 'conditions',
  statusSchema,
  description: 'Code or a container image that answers a URL.',
  schema: functionSpecSchema,
  columns: [
    { name: 'URL', type: 'string', jsonPath: '.status.url' },
    { name: 'Ready', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].status' },
    { name: 'Reason', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].reason' },
    { name: 'Replicas', type: 'integer', jsonPath: '.status.readyReplicas' },
    { name: 'Revision', type: 'string', jsonPath: '.status.latestReadyRevision' },
  ],
} as const satisfies ResourceKind;

// The fields of a FunctionSpec that define an instance: its code or image, and what it runs with. Changing any of them
// creates a new revision (revision.ts). Fields that a Pod also has keep their names and meaning.

import { z } from 'zod';
import { flag, integer, list, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { parseQuantity } from '#operator/resources/builtin/quantity.ts';

export const functionRuntimes = ['inline', 'container', 'knative'] as const;
export type FunctionRuntime = (typeof functionRuntimes)[number];

/** Characters of inline code. A revision holds a copy, and must fit into one object of the API server. */
export const maxCodeLength = 512 * 1024;

const optional = flag('Starts the function even if the object or key is missing.').optional();

const keyRef = (kind: string) =>
  z
    .strictObject({
      name: requiredText(`Name of a ${kind} in the same namespace.`, 253),
      key: requiredText(`Key in the ${kind}.`, 253),
      optional,
    })
    .meta({ description: `Takes the value from a ${kind}.` });

const objectRef = (kind: string) =>
  z
    .strictObject({ name: requiredText(`Name of a ${kind} in the same namespace.`, 253), optional })
    .meta({ description: `Makes a variable of each key of a ${kind}.` });

const envSchema = z.strictObject({
  name: requiredText('Name of the variable.', 253),
  value: text('Value of the variable.', 32_768).meta({ secret: true }).optional(),
  valueFrom: z
    .strictObject({
      secretKeyRef: keyRef('Secret').optional(),
      configMapKeyRef: keyRef('ConfigMap').optional(),
      fieldRef: z
        .strictObject({ fieldPath: requiredText('Field of the Pod, such as `metadata.name`.', 253) })
        .meta({ description: 'Takes the value from a field of the Pod. Not for inline functions.' })
        .optional(),
    })
    .meta({ description: 'Source of the value, instead of `value`.' })
    .optional(),
});

const envFromSchema = z.strictObject({
  prefix: text('Prefix for the names of the variables.', 253).optional(),
  secretRef: objectRef('Secret').optional(),
  configMapRef: objectRef('ConfigMap').optional(),
});

/** The API server checks these fields when the workload is created. */
const asInPod = (description: string) =>
  map(
    z.unknown().meta({ description: 'As in a Pod.' }),
    16,
    `${description} Its fields are those of a Pod.`,
  ).optional();

const volumeSchema = z.strictObject({
  name: requiredText('Name of the volume.', 63),
  configMap: asInPod('Files from a ConfigMap.'),
  secret: asInPod('Files from a Secret.'),
  emptyDir: asInPod('An empty folder that lasts as long as the instance.'),
  downwardAPI: asInPod('Files with fields of the Pod.'),
  projected: asInPod('Files from several ConfigMaps and Secrets.'),
  persistentVolumeClaim: asInPod('An existing claim.'),
});

const volumeMountSchema = z.strictObject({
  name: requiredText('Name of an entry in `volumes`.', 63),
  mountPath: requiredText('Path in the container.'),
  subPath: text('Path in the volume to mount instead of its root.').optional(),
  readOnly: flag('Mounts the volume read-only.').optional(),
});

const id = (description: string) => integer(description, 0, 2_147_483_647).optional();
const capabilities = (description: string) =>
  list(requiredText('Name of a capability.', 64), 64, description).optional();

const securityContextSchema = z.strictObject({
  runAsUser: id('User ID of the process.'),
  runAsGroup: id('Group ID of the process.'),
  runAsNonRoot: flag('Refuses to start the container as root.').optional(),
  readOnlyRootFilesystem: flag('Mounts the root file system read-only.').optional(),
  allowPrivilegeEscalation: flag('Lets a process gain more privileges than its parent.').optional(),
  capabilities: z
    .strictObject({ add: capabilities('Capabilities to add.'), drop: capabilities('Capabilities to remove.') })
    .meta({ description: 'Linux capabilities.' })
    .optional(),
  seccompProfile: z
    .strictObject({
      type: z.enum(['RuntimeDefault', 'Localhost']).meta({ description: 'Kind of profile.' }),
      localhostProfile: text('File of the profile on the node.').optional(),
    })
    .meta({ description: 'Seccomp profile.' })
    .optional(),
});

const quantities = (description: string) =>
  map(
    // Any type, because a CRD cannot allow both `0.5` and `500m` otherwise.
    z
      .unknown()
      .refine((amount) => parseQuantity(amount) !== null, { error: 'a quantity such as `128Mi` or `500m`' })
      .meta({ description: 'Quantity, such as `128Mi` or `500m`.' }),
    16,
    description,
  ).optional();

const probe = (description: string, path: string) =>
  z
    .strictObject({
      path: requiredText('Path that must answer a GET request with a status below 400.', 2048).default(path),
      periodSeconds: integer('Seconds between two requests.', 1, 3600).optional(),
      initialDelaySeconds: integer('Seconds before the first request.', 0, 3600).optional(),
    })
    .meta({ description })
    .optional();

/** Fields that only functions with an image have. */
export const containerFields = {
  image: requiredText('Container image. Required for the runtimes `container` and `knative`.').optional(),
  imagePullPolicy: z.enum(['Always', 'IfNotPresent', 'Never']).meta({ description: 'As in a Pod.' }).optional(),
  imagePullSecrets: list(
    z.strictObject({ name: requiredText('Name of the Secret.', 253) }),
    16,
    'Secrets with credentials for the registry.',
  ).default([]),
  command: list(text('Part of the command.', 32_768), 64, 'Replaces the entrypoint of the image.').default([]),
  args: list(text('Argument.', 32_768), 256, 'Replaces the arguments of the image.').default([]),
  port: integer('Port on which the container listens.', 1, 65_535).default(8080),
  protocol: z
    .enum(['http1', 'h2c'])
    .meta({ description: 'Protocol of the container: HTTP/1.1, or HTTP/2 without TLS.' })
    .default('http1'),
  volumes: list(volumeSchema, 64, 'Volumes of each instance.').default([]),
  volumeMounts: list(volumeMountSchema, 64, 'Where the container sees its volumes.').default([]),
  serviceAccountName: text('ServiceAccount of the Pods.', 253).default(''),
  securityContext: securityContextSchema.meta({ description: 'Security settings of the container.' }).optional(),
  probes: z
    .strictObject({
      readiness: probe(
        'Decides when an instance gets requests. Without it, an open port is enough.',
        '/health/readiness',
      ),
      liveness: probe('Decides when an instance is restarted.', '/health/liveness'),
    })
    .meta({ description: 'Health checks of the container.' })
    .default({}),
};

const sourceSchema = z.strictObject({
  inline: text(
    'An ES module in JavaScript or TypeScript whose default export handles a request.',
    maxCodeLength,
  ).optional(),
  file: requiredText(
    'Path of the module, relative to the manifest. It may import other files and npm packages. For a cluster, use `easegress bundle`.',
    4096,
  ).optional(),
  configMapRef: z
    .strictObject({
      name: requiredText('Name of a ConfigMap in the same namespace.', 253),
      key: requiredText('Key in the ConfigMap.', 253),
    })
    .meta({ description: 'Takes the module from a ConfigMap, as text or as JavaScript compressed with gzip.' })
    .optional(),
});

export const templateFields = {
  runtime: z.enum(functionRuntimes).meta({
    description:
      'How the function runs: `inline` code in a runner, a `container` that the operator scales, or a `knative` Service. It cannot be changed.',
  }),
  source: sourceSchema.meta({ description: 'Code of an inline function.' }).optional(),
  invoke: z
    .enum(['http', 'cloudevent'])
    .meta({ description: 'Whether the function handles HTTP requests or CloudEvents.' })
    .default('http'),
  env: list(envSchema, 256, 'Environment variables. Inline code reads them from `context.env`.').default([]),
  envFrom: list(envFromSchema, 32, 'Environment variables from whole objects. `env` takes precedence.').default([]),
  resources: z
    .strictObject({
      requests: quantities('Resources that are reserved for each instance.'),
      limits: quantities('Resources that each instance may use. Inline functions only have `memory`.'),
    })
    .meta({ description: 'CPU and memory of each instance.' })
    .default({}),
  ...containerFields,
};

/** Ignores unknown fields, so that revisions of a later release stay readable. */
export const templateSchema = z.object({
  ...templateFields,
  source: sourceSchema.extend({ gzip: z.string().optional() }).optional(),
});

/** In a revision, `source` always has the code itself: `inline`, or a bundle in base64 as `gzip`. */
export type FunctionTemplate = z.infer<typeof templateSchema>;

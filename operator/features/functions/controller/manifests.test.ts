import { describe, expect, it } from 'vitest';
import { functionSpecSchema } from '../resources/spec.ts';
import { templateSchema } from '../resources/template.ts';
import { deploymentOf, knativeServiceOf, type Running, serviceOf } from './manifests.ts';

const ofPod = { imagePullSecrets: [{ name: 'registry' }], volumes: [{ name: 'tmp', emptyDir: {} }] };
const ofContainer = {
  image: 'prices:1',
  imagePullPolicy: 'Always',
  command: ['/serve'],
  args: ['--quiet'],
  envFrom: [{ prefix: 'DB_', secretRef: { name: 'database' } }],
  resources: { limits: { memory: '64Mi' } },
  volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }],
  securityContext: { runAsNonRoot: true },
};
const variable = { name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } };

function running(runtime: string): Running {
  const fields = functionSpecSchema.parse({
    ...ofPod,
    ...ofContainer,
    runtime,
    env: [variable],
    port: 9000,
    protocol: 'h2c',
    probes: { readiness: { periodSeconds: 5 }, liveness: { path: '/alive' } },
    scale: { utilization: 90, initial: 3 },
  });
  const spec = { ...fields, refused: false };
  return { name: 'prices', revision: 'prices-00001', spec, template: templateSchema.parse(spec) };
}

describe('the fields of a function with an image', () => {
  it('reach its Deployment and Service', () => {
    const container = {
      ...ofContainer,
      env: expect.arrayContaining([variable, { name: 'PORT', value: '9000' }]) as unknown,
      readinessProbe: { httpGet: { path: '/health/readiness', port: 9000 }, periodSeconds: 5 },
      livenessProbe: { httpGet: { path: '/alive', port: 9000 } },
    };
    expect(deploymentOf(running('container'), 1).spec).toMatchObject({
      template: { spec: { ...ofPod, containers: [container] } },
    });
    expect(serviceOf(running('container')).spec).toMatchObject({
      ports: [{ targetPort: 9000, appProtocol: 'kubernetes.io/h2c' }],
    });
  });

  it('reach its Knative Service', () => {
    const container = {
      ...ofContainer,
      env: [variable],
      ports: [{ name: 'h2c', containerPort: 9000 }],
      readinessProbe: { httpGet: { path: '/health/readiness' }, periodSeconds: 5 },
      livenessProbe: { httpGet: { path: '/alive' } },
    };
    const annotations = {
      'autoscaling.knative.dev/target-utilization-percentage': '90',
      'autoscaling.knative.dev/initial-scale': '3',
    };
    expect(knativeServiceOf(running('knative')).spec).toMatchObject({
      template: { metadata: { annotations }, spec: { ...ofPod, containers: [container] } },
    });
  });
});

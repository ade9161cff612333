// The webhook configuration of the chart, with another address for the operator. Objects with the label `unjudged`
// bypass the webhook.

import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { ownGroup } from '#operator/resources/index.ts';

export const webhookConfigurations = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';

export interface WebhookPlace {
  readonly name: string;
  readonly port: number;
  /** The namespace whose objects are validated. */
  readonly namespace: string;
}

export async function registerWebhook(client: ApiClient, { name, port, namespace }: WebhookPlace): Promise<void> {
  const rule = { operations: ['CREATE', 'UPDATE'], scope: 'Namespaced' };
  await client.request({
    method: 'POST',
    path: webhookConfigurations,
    body: {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
      metadata: { name },
      webhooks: [
        {
          name: 'objects.easegress.megaease.com',
          admissionReviewVersions: ['v1'],
          sideEffects: 'None',
          timeoutSeconds: 2,
          failurePolicy: 'Ignore',
          clientConfig: { url: `https://127.0.0.1:${port}/validate` },
          namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
          objectSelector: { matchExpressions: [{ key: 'unjudged', operator: 'DoesNotExist' }] },
          rules: [
            { ...rule, apiGroups: [ownGroup], apiVersions: ['v1alpha1'], resources: ['*'] },
            { ...rule, apiGroups: ['networking.k8s.io'], apiVersions: ['v1'], resources: ['ingresses'] },
          ],
        },
      ],
    },
  });
}

// MQTT in the chart: off by default, and its ports reach the Service and the operator.

import { describe, expect, it } from 'vitest';
import { render, renderText } from '#test/support/kubernetes/chart.ts';

const http = [
  { name: 'http', port: 80 },
  { name: 'https', port: 443, https: true },
];
const mqtt = { name: 'mqtt', port: 1883, mqttNamespace: 'iot' };

describe('MQTT', () => {
  it('adds its flag, permissions and port when it is enabled', async () => {
    const values = { mqtt: { enabled: true }, proxy: { ports: [...http, mqtt] } };
    const [off, on] = await Promise.all([renderText({}), renderText(values)]);
    for (const text of ['--mqtt=true', 'mqttproxies/status', 'targetPort: mqtt', 'mqttNamespace']) {
      expect([text, off.includes(text), on.includes(text)]).toEqual([text, false, true]);
    }
  });

  it.each([
    [{ replicaCount: 1 }, true],
    [{}, false],
    [{ replicaCount: 1, autoscaling: { enabled: true } }, false],
    [{ replicaCount: 1, kind: 'DaemonSet' }, false],
  ])('tells the operator whether %j is one proxy', async (proxy, isOne) => {
    expect((await renderText({ mqtt: { enabled: true }, proxy })).includes('--mqtt-one-proxy=true')).toBe(isOne);
  });

  it('is left out of the role edit with strict tenancy, as are registries', async () => {
    const values = { mqtt: { enabled: true }, registries: { enabled: true } };
    const editable = async (tenancy: string) =>
      /resources: (.*)\n *verbs: \[create, update, patch, delete, deletecollection/.exec(
        await renderText({ ...values, tenancy }),
      )?.[1];
    expect(await editable('trusted')).toContain('serviceregistries, mqttproxies');
    expect(await editable('strict')).toBe(
      '[httpservers, pipelines, filters, globalfilters, backendpolicies, functionspecs]',
    );
  });

  it.each([
    [false, mqtt, 'set mqtt.enabled=true'],
    [true, { ...mqtt, https: true }, 'move https there'],
  ])('refuses a port that would not work', async (enabled, port, remedy) => {
    await expect(render({ mqtt: { enabled }, proxy: { ports: [...http, port] } })).rejects.toThrow(remedy);
  });
});

describe('the volume for MQTT', () => {
  const values = (persistence: object = {}, proxy: object = {}) => ({
    mqtt: { enabled: true, persistence: { enabled: true, ...persistence } },
    proxy: { replicaCount: 1, ...proxy },
  });
  const count = (text: string, part: string): number => text.split(part).length - 1;

  it('goes to the one proxy, which is never run twice, and not to the fleets of Gateways', async () => {
    const text = await renderText({ ...values(), gatewayAPI: { enabled: true, fleets: [{ name: 'inner' }] } });
    const parts = [
      'kind: PersistentVolumeClaim',
      'claimName:',
      '/var/lib/easegress/mqtt',
      'type: Recreate',
      '--mqtt-volume=true',
    ];
    expect(parts.filter((part) => count(text, part) !== 1)).toEqual([]);
    expect(text).toContain('helm.sh/resource-policy: keep');
  });

  it('may be an existing claim', async () => {
    const text = await renderText(values({ existingClaim: 'own' }));
    expect([count(text, 'kind: PersistentVolumeClaim'), count(text, 'claimName: "own"')]).toEqual([0, 1]);
  });

  it.each([{ replicaCount: 2 }, { autoscaling: { enabled: true } }, { hostPort: { enabled: true } }])(
    'is refused with %j',
    async (proxy) => {
      await expect(render(values({}, proxy))).rejects.toThrow('mqtt.persistence is for one proxy');
    },
  );
});

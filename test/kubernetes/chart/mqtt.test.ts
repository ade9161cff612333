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

  it('is left out of the role edit with strict tenancy, as are registries', async () => {
    const values = { mqtt: { enabled: true }, registries: { enabled: true } };
    const editable = async (tenancy: string) =>
      /resources: (.*)\n *verbs: \[create, update, patch, delete, deletecollection/.exec(
        await renderText({ ...values, tenancy }),
      )?.[1];
    expect(await editable('trusted')).toContain('serviceregistries, mqttproxies');
    expect(await editable('strict')).toBe('[httpservers, pipelines, filters, globalfilters, functionspecs]');
  });

  it.each([
    [false, mqtt, 'set mqtt.enabled=true'],
    [true, { ...mqtt, https: true }, 'move https there'],
  ])('refuses a port that would not work', async (enabled, port, remedy) => {
    await expect(render({ mqtt: { enabled }, proxy: { ports: [...http, port] } })).rejects.toThrow(remedy);
  });
});

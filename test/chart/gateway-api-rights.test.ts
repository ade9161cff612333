// What `gatewayAPI.enabled` lets the operator do.

import { describe, expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/settings/settings.ts';
import { render } from '#test/support/chart.ts';

describe('gatewayAPI.enabled', () => {
  it.each([false, true])('is %s, and so are the flag and the rights', async (enabled) => {
    const rendering = await render({ gatewayAPI: { enabled } });
    expect(readOperatorSettings(rendering.workload('operator').args.slice(1), {}).gatewayApi).toBe(enabled);
    const roles = JSON.stringify(rendering.all('ClusterRole'));
    for (const plural of [
      'gatewayclasses',
      'gateways',
      'listenersets',
      'httproutes',
      'grpcroutes',
      'backendtlspolicies',
    ]) {
      expect([roles.includes(`"${plural}"`), roles.includes(`"${plural}/status"`)], plural).toEqual([enabled, enabled]);
    }
    expect(roles.includes('"configmaps"')).toBe(enabled);
  });
});

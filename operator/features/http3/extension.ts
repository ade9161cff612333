// HTTP/3 in a cluster needs UDP ports on the Service of the proxies. This extension adds them; `http3` itself is
// compiled with the other settings of a port.

import { z } from 'zod';
import type { Extension } from '#operator/extension.ts';
import { inGroup } from '#proxy/common/process/flags.ts';

const fields = inGroup('cluster', {
  udpService: z
    .string()
    .regex(/^$|^[a-z][-a-z0-9]{0,62}$/, 'the name of a Service')
    .default('')
    .describe("Service in the operator's namespace whose UDP ports follow --http3"),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof fields>> {}
}

export const http3: Extension = {
  flags: { operator: fields },
  rbac: [
    {
      scope: 'own',
      group: '',
      resources: ['services'],
      verbs: ['patch'],
      names: ['proxy'],
      feature: 'udpService',
      why: 'the Service of the proxies gets no UDP ports for HTTP/3',
    },
  ],
  async start(context) {
    const { cluster, settings } = context;
    if (cluster !== null && settings.udpService !== '')
      (await import('./udp-ports.ts')).keepUdpPorts(context, cluster.client);
    return {};
  },
};

import { expect, it, vi } from 'vitest';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { bindRejection } from './bind-rejection.ts';

it.each([
  [undefined, 'sysctl net.ipv4.ip_unprivileged_port_start=80'],
  ['/usr/bin/node', '/usr/bin/node is permitted, but is too old or unsafe'],
  ['/usr/bin/node', `setcap cap_net_bind_service=+ep ${process.execPath}`],
])('names the remedy for a low port, if the launcher has replaced the privileged Node %s', (replaced, remedy) => {
  vi.stubEnv('EASEGRESS_PRIVILEGED_NODE', replaced);
  const unit = { name: 'web', origins: [] } as unknown as Unit<'listener'>;
  const { diagnostics } = bindRejection(
    unit,
    { host: '', port: 80 },
    Object.assign(new Error('no'), { code: 'EACCES' }),
  );
  expect(diagnostics).toMatchObject([{ code: 'PortNotPermitted', message: expect.stringContaining(remedy) }]);
});

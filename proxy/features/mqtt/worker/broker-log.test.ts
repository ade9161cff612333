import { expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { BrokerLog } from './broker-log.ts';

it('names each client once a minute, and ten clients for each reason', () => {
  let now = 0;
  const lines: string[] = [];
  const write = logTo((level, { clientId }) => void lines.push(`${level} ${String(clientId)}`));
  const log = new BrokerLog(write, 'MQTTProxy iot/devices', () => now);
  const close = (reason: string, clientId: string) => log.incident({ kind: 'close', reason, clientId, address: '::1' });
  for (const clientId of 'aaabcdefghijkl') close('takenOver', clientId);
  expect(lines.splice(0)).toEqual(Array.from('abcdefghij', (clientId) => `info ${clientId}`));
  close('malformed', 'x'.repeat(60_000));
  log.fullQueue({ clientId: 'away', outcome: 'missed', limit: 'queue' });
  log.fullQueue({ clientId: 'away', outcome: 'missed', limit: 'queue' });
  now = 60_000;
  close('takenOver', 'a');
  expect(lines).toEqual([`info ${'x'.repeat(256)}`, 'warn away', 'info a']);
});

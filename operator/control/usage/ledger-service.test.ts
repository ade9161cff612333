import { mkdtempDisposableSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { soleLeadership } from '#operator/kubernetes/election/leadership.ts';
import { budgetIdOf } from '#proxy/common/contract/reports/budgets.ts';
import { until } from '#test/support/until.ts';
import { LedgerService } from './ledger-service.ts';

it.each([true, false])('writes idle totals again only if they were deleted: %s', async (isDeleted) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ledger-'));
  const file = join(folder.path, 'totals.json');
  const accounts = { [budgetIdOf('default/models', 'shop')]: [Date.now(), 7, 7, 0] };
  writeFileSync(file, JSON.stringify({ version: 1, accounts, counted: {} }));
  const { size } = statSync(file);
  const relays = new Map();
  {
    await using service = new LedgerService({
      topic: 'tokens',
      names: ['totals'],
      cluster: null,
      settings: { podNamespace: '', release: '', stateDir: folder.path },
      sessions: { reported: { relays }, share: () => {} },
      leadership: soleLeadership,
      consumerOf: () => '',
      isExpendable: () => false,
    } as never);
    relays.get('tokens')({ fleet: 'default' }, { sender: 'proxy', term: '', round: 0, batches: [] });
    await until('the totals are loaded', () => service.ledger !== null);
    if (isDeleted) rmSync(file);
  }
  expect(JSON.parse(readFileSync(file, 'utf8')).accounts).toEqual(accounts);
  expect(statSync(file).size !== size).toBe(isDeleted);
});

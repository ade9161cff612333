import { expect, it } from 'vitest';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { fc } from '#test/support/property.ts';
import { RecordedBody } from './recorded-body.ts';
import { storedBody } from './stored-body.ts';

it('records at the pace of the server, and gives the client every byte at its own pace', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 3000 }), { maxLength: 12 });
  const endless = fc.iterator(fc.boolean(), { minLength: Infinity });
  await fc.assert(
    fc.property(sizes, fc.nat(15_000), endless, (lengths, limit, pauses) => {
      const parts = lengths.map((length, index) => Buffer.alloc(length, 65 + index));
      const whole = Buffer.concat(parts);
      const source = storedBody(whole, parts);
      const outcomes: string[] = [];
      const body = new RecordedBody(source, limit, {
        recorded: (outcome) => outcomes.push(String(outcome)),
        abandoned() {},
      });
      source.start(body);
      expect(outcomes).toEqual([whole.length > limit ? 'unsuitable' : String(whole)]);
      expect(memoryBudget.bodies).toBeLessThanOrEqual(whole.length + limit + 3000);
      let received = '';
      body.start({
        chunk(data) {
          received += String(data);
          if (pauses.next().value === true) body.pause();
        },
        end: () => (received += '.'),
        error: () => (received += '!'),
      });
      for (let i = 0; i <= lengths.length; i++) body.resume();
      expect([received, memoryBudget.bodies]).toEqual([`${String(whole)}.`, 0]);
    }),
  );
});

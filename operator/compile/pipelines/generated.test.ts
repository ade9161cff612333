import { expect, it } from 'vitest';
import { parseGenerated, readGeneratedPipeline } from './generated.ts';

const proxy = (pool: object) => ({ pools: [{ servers: [{ url: 'http://a.test' }], ...pool }] });
const pipeline = (pool: object) => ({ filters: [{ name: 'proxy', kind: 'Proxy', ...proxy(pool) }] });

it('treats an unknown generated field as a bug', () => {
  expect(() => parseGenerated('Proxy', proxy({ timeuot: '1s' }))).toThrow('timeuot');
  expect(() => readGeneratedPipeline(pipeline({ timeuot: '1s' }))).toThrow('filters[0].pools[0].timeuot');
});

it("treats an invalid value as the user's mistake", () => {
  expect(parseGenerated('Proxy', proxy({ timeout: 'soon' }))?.success).toBe(false);
  expect(readGeneratedPipeline(pipeline({ timeout: 'soon' })).findings).toMatchObject([{ code: 'InvalidField' }]);
});

import { describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { fc } from '#test/support/property.ts';
import { bodyReplacer } from './filter.ts';
import { Replacer } from './replacer.ts';

function replaced(replacer: Replacer, chunks: readonly string[]): string {
  return Buffer.concat([...chunks.map((chunk) => replacer.chunk(Buffer.from(chunk))), replacer.end()]).toString();
}

describe('BodyReplacer', () => {
  it('gives the result of a regular expression, wherever chunks end', async () => {
    const piece = fc.string({ unit: fc.constantFrom('a', 'A', 'b', 'é'), minLength: 1, maxLength: 4 });
    const property = fc.property(fc.array(piece, { minLength: 1, maxLength: 3 }), fc.array(piece), (texts, chunks) => {
      const rules = texts.map((text) => ({ text: Buffer.from(text).toString('latin1'), with: `<${text.length}a` }));
      const expected = chunks.join('').replaceAll(new RegExp(texts.join('|'), 'gi'), (text) => `<${text.length}a`);
      expect(replaced(new Replacer(rules, false), chunks)).toBe(expected);
    });
    await fc.assert(property, { numRuns: 2000 });
  });

  it.each([
    ['$scheme://$host', ['W/"a"', 'yesterday', 'W/"a"']],
    ['$request_id', [undefined, undefined, undefined]],
    ['$cookie_user', [undefined, undefined, undefined]],
  ])('only allows a 304 for a page with %s if it is the same each time', (text, expected) => {
    const asked = HeaderList.of(['Accept', 'text/html,*/*;q=0.8'], ['If-None-Match', 'W/"a"']);
    const { ctx } = new FilterBench(bodyReplacer, { replacements: [{ text: 'a', with: text }] }).send('/', {
      headers: asked,
    });
    const headers = HeaderList.of(['Content-Type', 'text/html'], ['ETag', '"a"'], ['Last-Modified', 'yesterday']);
    ctx.runResponseHooks({ status: 200, reason: '', headers, body: new BufferBody(Buffer.from('a')) });
    expect([headers.get('etag'), headers.get('last-modified'), asked.get('if-none-match')]).toEqual(expected);
  });

  it('replaces each text once', () => {
    const rules = ['a', 'b'].map((text) => ({ text, with: '-' }));
    expect(replaced(new Replacer(rules, true), ['aa', 'bb', 'ab'])).toBe('-a-bab');
  });

  it('holds back only the possible start of a text', () => {
    expect(String(new Replacer([{ text: '</head>', with: '' }], false).chunk(Buffer.from('<a></h')))).toBe('<a>');
  });

  it('limits the growth of a chunk', () => {
    const replacer = new Replacer([{ text: 'a', with: 'b'.repeat(16_384) }], false);
    expect(() => replacer.chunk(Buffer.alloc(1024, 'a'))).toThrow('8 MiB');
  });
});

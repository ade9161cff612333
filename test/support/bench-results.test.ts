import { describe, expect, it } from 'vitest';
import { measuredOn, withSection } from './bench-results.ts';

describe('measurements on a page', () => {
  const page = 'a\n<!-- x:begin -->\n\nold\n\n<!-- x:end -->\nb\n';

  it('replace the previous measurements, and nothing else', () => {
    const once = withSection(page, 'x', 'new');
    expect(once).toBe('a\n<!-- x:begin -->\n\nnew\n\n<!-- x:end -->\nb\n');
    expect(withSection(once, 'x', 'new')).toBe(once);
  });

  it('are not written if the markers are missing', () => {
    expect(() => withSection(page, 'y', 'new')).toThrow('put the two marks where they belong');
  });

  it('name the commit that they were taken on', () => {
    expect(measuredOn()).toMatch(/^\d{4}-\d\d-\d\d at [0-9a-f]{7,}/);
  });
});

import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { isAmbiguous, plainPathOf, readingsOf, unambiguousPath } from './path-readings.ts';
import { beginEffort, compile, EffortError } from '../text/regexp.ts';

const piece = fc.constantFrom(...'/ / / a b .. . %2e %2F \\ %5c ; ;x ;x.y %3B % %2 f %25 %c3'.split(' '));
const path = fc.array(piece, { maxLength: 10, size: 'max' }).map((pieces) => `/${pieces.join('')}`);

it('considers a path plain only if it has one reading', async () => {
  const property = fc.property(path, (raw) => {
    if (plainPathOf(`${raw}?//`) !== null) expect([plainPathOf(raw), ...readingsOf(raw)]).toEqual([raw, raw]);
  });
  await fc.assert(property, { numRuns: 2000 });
});

it('normalises to one reading, and never to a reading that the path did not have', async () => {
  const property = fc.property(path, (raw) => {
    const known = readingsOf(raw);
    const asked: string[] = [];
    const normal = unambiguousPath(raw, (readings) => asked.push(...readings) < 0) ?? '/';
    expect(isAmbiguous(normal)).toBe(false);
    expect(known).toEqual(expect.arrayContaining(normal === '/' ? asked : [...asked, ...readingsOf(normal)]));
  });
  await fc.assert(property, { numRuns: 2000 });
});

it('charges the regular expressions of all readings to one budget', () => {
  const regexp = compile('^/a[a-z]{999}');
  const matches = (text: string): boolean => {
    beginEffort();
    return regexp.test(text);
  };
  const long = `/a//${'a'.repeat(6000)}`;
  expect(matches(long)).toBe(false);
  expect(() => unambiguousPath(long, (readings) => !readings.some(matches))).toThrow(EffortError);
  expect(matches(long)).toBe(false);
});

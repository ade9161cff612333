import { describe, expect, it } from 'vitest';
import { envoyForm } from '#proxy/common/primitives/paths/path-readings.ts';

describe("Envoy's form of a path", () => {
  it.each([
    ['/api/%61dmin', '/api/admin'],
    ['//api//admin/', '/api/admin/'],
    ['/a//../b', '/a/b'],
    ['/a/%2e%2E/b', '/b'],
    ['/a/..;x=1/b', '/b'],
    ['/a;x/b', '/a;x/b'],
    ['/../a', '/a'],
    ['/a\\b', '/a/b'],
    ['/a%2Fb%20%3f%25', '/a%2Fb%20%3f%25'],
    ['/{a}|', '/%7Ba%7D%7C'],
    ['/a%zz%', '/a%zz%'],
    ['/a%%36%31', '/a%2561'],
    ['/a%2%66b', '/a%252fb'],
  ])('of %s is %s', (path, expected) => {
    expect(envoyForm(path, true)).toBe(expected);
  });

  it('is its own normal form, for all paths of up to four pieces', () => {
    const pieces = ['/', '.', '%', '%2e', '%32', '2', 'e', '%65', ';', '\\'];
    let paths = ['/'];
    for (let length = 1; length <= 4; length++) {
      paths = paths.flatMap((path) => pieces.map((piece) => path + piece));
      const forms = [...new Set(paths.map((path) => envoyForm(path, true)))];
      expect(forms.filter((form) => envoyForm(form, true) !== form)).toEqual([]);
    }
  });
});

// A decoded path as nginx compares it: without empty segments and dot segments. Servers behind nginx rely on this, because
// otherwise `//admin` or `/a/../admin` would avoid the protection of `/admin`.

/** Returns null for a path that leads above the root. */
export function normalPath(path: string): string | null {
  if (!path.includes('/.') && !path.includes('//')) return path;
  const kept: string[] = [];
  let isFolder = false;
  for (const segment of path.split('/')) {
    isFolder = segment === '' || segment === '.' || segment === '..';
    if (!isFolder) kept.push(segment);
    else if (segment === '..' && kept.pop() === undefined) return null;
  }
  return `/${kept.join('/')}${isFolder && kept.length > 0 ? '/' : ''}`;
}

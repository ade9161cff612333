// Headers as users type them: one `Name: value` per line.

/** Returns a message if a line is not a header. */
export function headerPairs(text: string): [name: string, value: string][] | string {
  const pairs: [string, string][] = [];
  for (const line of text.split('\n').filter((one) => one.trim() !== '')) {
    const [, name, value] = /^([^\s:]+)\s*:\s*(.*)$/.exec(line.trim()) ?? [];
    if (name === undefined || value === undefined) {
      return `${JSON.stringify(line)} is not a header. Write a name and a value, such as \`X-Canary: true\`.`;
    }
    pairs.push([name, value]);
  }
  return pairs;
}

/** Leaves out headers that look like credentials, because URLs are shared and kept in browser history. */
export function withoutCredentials(text: string): string {
  const isHarmless = (line: string): boolean =>
    line.includes(':') && !/^[^:]*(?:auth|cookie|token|key|secret|session|passw|signature|jwt|credential)/i.test(line);
  return text.split('\n').filter(isHarmless).join('\n');
}

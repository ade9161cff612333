// Mutates valid objects: removes, retypes, misspells, inflates or moves a field. The given numbers determine the
// mutation, so that a case can be reproduced and shrunk.

export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

/** Applies one mutation for each pair of numbers. */
export function mutated(value: Json, numbers: readonly number[]): Json {
  let result = value;
  for (let i = 0; i + 1 < numbers.length; i += 2) {
    const places = [...placesIn(result, [])];
    const place = places[(numbers[i] ?? 0) % places.length] ?? [];
    result = changedAt(result, place, numbers[i + 1] ?? 0);
  }
  return result;
}

type Place = readonly (string | number)[];

function* placesIn(value: Json, at: Place): Generator<Place> {
  yield at;
  if (value === null || typeof value !== 'object') return;
  for (const [key, member] of Object.entries(value)) {
    yield* placesIn(member, [...at, Array.isArray(value) ? Number(key) : key]);
  }
}

function changedAt(value: Json, [step, ...below]: Place, how: number): Json {
  if (step === undefined) return typeof value === 'object' && value !== null ? changedWhole(value, how) : other(how);
  if (Array.isArray(value)) {
    const list = value as readonly Json[];
    if (below.length > 0) return list.map((each, i) => (i === step ? changedAt(each, below, how) : each));
    return changedMember(
      list.map((each, i) => [String(i), each]),
      Number(step),
      how,
    ).map(([, each]) => each);
  }
  const members = Object.entries(value as { readonly [name: string]: Json });
  const index = members.findIndex(([name]) => name === step);
  if (below.length === 0) return Object.fromEntries(changedMember(members, index, how));
  return Object.fromEntries(members.map(([name, each], i) => [name, i === index ? changedAt(each, below, how) : each]));
}

type Member = readonly [name: string, value: Json];

function changedMember(members: readonly Member[], index: number, how: number): readonly Member[] {
  const [name, value] = members[index] ?? ['', null];
  const others = members.filter((_, i) => i !== index);
  switch (how % 6) {
    case 0:
      return others;
    case 1:
      return [...others, [misspelt(name, how), value]];
    case 2:
      return [...members, [`${name}2`, value]];
    case 3:
      return members.map((member, i) => (i === index ? [name, [value]] : member));
    default:
      return members.map((member, i) => (i === index ? [name, other(how)] : member));
  }
}

function changedWhole(value: Json, how: number): Json {
  return how % 3 === 0 ? other(how) : Array.isArray(value) ? [...(value as Json[]), other(how)] : { zzz: value };
}

function misspelt(name: string, how: number): string {
  const at = how % Math.max(1, name.length);
  return `${name.slice(0, at)}${name.slice(at + 1)}${name[at] ?? 'x'}`;
}

/** These values never collide with the hosts, ports or names that tests use. */
const others: readonly Json[] = [
  null,
  true,
  0,
  -1,
  1e21,
  1.5,
  2 ** 31,
  '',
  ' ',
  '*',
  '*.mutated.test',
  '/',
  '../..',
  '(',
  '${x}{{ .y }}',
  '\u0000\r\nX: y',
  'é\u{1F600}\u202E',
  'x'.repeat(3000),
  'http://[::ffff:127.0.0.1]:80',
  '1h',
  'none/such',
  [],
  {},
  [[]],
  [null],
  { a: { b: { c: {} } } },
  { ['__proto__']: 1, constructor: 2 },
  Array.from({ length: 600 }, (_, i) => i),
  Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`k${i}`, i])),
];

function other(how: number): Json {
  return others[how % others.length] ?? null;
}
